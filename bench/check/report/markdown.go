package report

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"lockcost/plots/text"
)

// WriteMarkdown writes the results of `lockcost check` as GitHub-flavored Markdown, with a Mermaid sequence
// diagram for each change that is needed. If the run did not finish, aborted says why.
func WriteMarkdown(w io.Writer, r *Report, aborted error) error {
	heading := checkVerdict(r)
	if aborted != nil && r.Failures() == nil {
		heading = "The check did not finish."
	}
	blocks := []string{"## lockcost check: " + strings.TrimSuffix(strings.ToLower(heading[:1])+heading[1:], ".")}
	if aborted != nil {
		blocks = append(blocks, "It ended with an error: "+literal(aborted.Error()))
	}
	for i, c := range r.Changes {
		blocks = append(blocks, fmt.Sprintf("### %d. %s", i+1, literal(changeHeading(c))),
			"**What to change:** "+literal(c.Advice), literal(occurrence(c)))
		if !c.Accepted {
			blocks = append(blocks, sequenceDiagram(c.shown().Timeline))
		}
		blocks = append(blocks, "To replay it with `--only`, or to tolerate it with `accept`, name `"+
			strings.Join(c.Findings, "`, `")+"`.")
	}
	for _, f := range warnings(r) {
		blocks = append(blocks, "**Warning** (`"+f.Name+"`): "+literal(f.Causes[0].Text))
	}
	for _, c := range distinctDoubts(r.Checks) {
		blocks = append(blocks, "**Inconclusive.** "+literal(doubtHeading(c)))
	}
	if r.Serial != nil {
		rows := []string{"| after | outcome |", "|---|---|"}
		for _, row := range serialRows(r, false) {
			rows = append(rows, "| "+row[0]+" | "+literal(row[1])+" |")
		}
		blocks = append(blocks, "### What was tested",
			"A *schedule* is one order of the steps of two requests, with at most one fault that lockcost injects. "+
				"Each is compared with this *serial run*, in which the requests come one after the other:",
			strings.Join(rows, "\n"))
		rows = []string{"| result | fault | what happens |", "|---|---|---|"}
		for _, c := range r.Checks {
			rows = append(rows, fmt.Sprintf("| %s | `%s` | %s |", c.Verdict, c.Name, literal(checkHeading(c))))
		}
		blocks = append(blocks, literal(strings.Join(checkNotes(r), " ")),
			"<details><summary>The result of each fault</summary>", strings.Join(rows, "\n"), "</details>")
	}
	_, err := fmt.Fprintln(w, strings.Join(blocks, "\n\n"))
	return err
}

// The service's text is escaped by a list of the characters that are safe, and not of those that are known to be
// markup.
var (
	unsafeInMarkdown = regexp.MustCompile(`[^\pL\pN ,.;'?%/=…→-]`)
	unsafeInMermaid  = regexp.MustCompile(`[^\pL\pN ,.?/=*()…→]`)
	// Of the links that Markdown makes by itself, only these consist of safe characters.
	bareLink = regexp.MustCompile(`(?i)(www)\.`)
)

// literal escapes a text for use within a line of Markdown.
func literal(words string) string {
	return bareLink.ReplaceAllString(asEntities(words, unsafeInMarkdown, "&#%d;"), "$1&#46;")
}

func asEntities(words string, unsafe *regexp.Regexp, format string) string {
	return unsafe.ReplaceAllStringFunc(printable(words), func(s string) string {
		return fmt.Sprintf(format, []rune(s)[0])
	})
}

// sequenceDiagram draws each step as an arrow from its instance to its server, and all else as a note.
func sequenceDiagram(steps []Line) string {
	lines := []string{"```mermaid", "sequenceDiagram", "participant A as Instance A"}
	for _, server := range []string{"redis", "database", "provider"} {
		if slices.ContainsFunc(steps, func(s Line) bool { return s.Server == server }) {
			lines = append(lines, "participant "+participant(server))
		}
	}
	lines = append(lines, "participant B as Instance B")
	for _, step := range abridge(steps) {
		var parts []string
		for _, part := range wrapAt(step.Text, 48) {
			parts = append(parts, asEntities(part, unsafeInMermaid, "#%d;"))
		}
		switch words := strings.Join(parts, "<br/>"); {
		case step.Instance == "":
			lines = append(lines, "Note over A,B: "+words)
		case step.Server == "":
			lines = append(lines, "Note over "+step.Instance+": "+words)
		default:
			lines = append(lines, step.Instance+"->>"+participant(step.Server)+": "+words)
		}
	}
	return strings.Join(append(lines, "```"), "\n")
}

func participant(server string) string { return strings.ToUpper(server[:1]) + server[1:] }

func wrapAt(words string, columns int) []string {
	indent := strings.Repeat(" ", text.Width-columns)
	lines := text.Wrap(indent, indent, words)
	for i := range lines {
		lines[i] = strings.TrimSpace(lines[i])
	}
	return lines
}
