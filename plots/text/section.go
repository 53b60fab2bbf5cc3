// Package text lays out sections and tables for a terminal and as Markdown. Packages latencytext and safetytext put the
// records of their experiments into words with it.
package text

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// Section is a part of a text, before it is formatted. Any field may be empty.
// Sentences and cells can be marked by Bold and Code.
type Section struct {
	Title string
	Lead  []string   // sentences between the title and the table
	Code  string     // a block after them; only in documents
	Rows  [][]string // the first row names the columns
	Notes []string   // a list below the table
	Image Image      // after the Lead; only in Markdown
}

// Image is a link to a figure. The zero Image is none.
type Image struct{ File, Description string }

// Empty reports whether the section has nothing but a title.
func (s Section) Empty() bool { return len(s.Lead)+len(s.Code)+len(s.Notes) == 0 && len(s.Rows) < 2 }

// Bold marks a whole sentence or cell as important.
func Bold(text string) string { return "**" + text + "**" }

// Code marks a whole sentence or cell as a command.
func Code(text string) string { return "`" + text + "`" }

// StripMarkup splits text into its content and its Bold or Code delimiter.
func StripMarkup(text string) (plain, mark string) {
	for _, mark := range []string{"**", "`"} {
		if inner, found := strings.CutPrefix(text, mark); found && len(inner) > len(mark) && strings.HasSuffix(inner, mark) {
			return strings.TrimSuffix(inner, mark), mark
		}
	}
	return text, ""
}

// Write formats sections for a terminal, with a blank line between them. It leaves
// out empty sections.
func Write(w io.Writer, sections []Section) error {
	var lines []string
	for _, s := range sections {
		if s.Empty() {
			continue
		}
		if lines != nil {
			lines = append(lines, "")
		}
		if s.Title != "" {
			lines = append(lines, Wrap("", "  ", s.Title)...)
		}
		for _, text := range s.Lead {
			text, _ = StripMarkup(text)
			lines = append(lines, Wrap("", "", text)...)
		}
		if len(s.Rows) > 1 {
			lines = append(lines, Columns(s.Rows)...)
		}
		for _, note := range s.Notes {
			lines = append(lines, Wrap("  - ", "    ", note)...)
		}
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

// Markdown formats sections as a page, without empty ones. The first title is the
// title of the page.
func Markdown(w io.Writer, sections []Section) error {
	var out strings.Builder
	for i, s := range sections {
		switch {
		case i == 0:
			fmt.Fprintf(&out, "# %s\n", markdown(s.Title))
		case s.Empty():
			continue
		case s.Title != "":
			fmt.Fprintf(&out, "\n## %s\n", markdown(s.Title))
		}
		for _, text := range s.Lead {
			fmt.Fprintf(&out, "\n%s\n", markdown(text))
		}
		if s.Image.File != "" {
			fmt.Fprintf(&out, "\n![%s](%s)\n", s.Image.Description, s.Image.File)
		}
		if s.Code != "" {
			fmt.Fprintf(&out, "\n```\n%s\n```\n", s.Code)
		}
		for n, row := range s.Rows {
			if n == 0 {
				out.WriteString("\n")
			}
			for _, cell := range row {
				out.WriteString("| " + markdown(cell) + " ")
			}
			out.WriteString("|\n")
			if n == 0 {
				out.WriteString(strings.Repeat("|---", len(row)) + "|\n")
			}
		}
		for n, note := range s.Notes {
			if n == 0 {
				out.WriteString("\n")
			}
			fmt.Fprintf(&out, "- %s\n", markdown(note))
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}

// markdownEscaper escapes characters that Markdown would treat as markup. Error
// messages from servers contain some.
var markdownEscaper = strings.NewReplacer("\\", "\\\\", "|", "\\|", "<", "&lt;", "*", "\\*", "_", "\\_", "`", "\\`",
	"[", "\\[", "\n", " ")

func markdown(text string) string {
	text, mark := StripMarkup(text)
	if mark == "`" { // only these two would end the code or the cell
		return mark + strings.NewReplacer("`", "", "|", "\\|").Replace(text) + mark
	}
	return mark + markdownEscaper.Replace(text) + mark
}

// Wrap breaks text at spaces, but not between a number and its unit. The first line
// starts with first, all others start with rest.
func Wrap(first, rest, text string) []string { return wrap(Width, first, rest, text) }

func wrap(width int, first, rest, text string) []string {
	var lines []string
	line := first
	for i, word := range words(text) {
		switch {
		case i > 0 && utf8.RuneCountInString(line+" "+word) > width:
			lines = append(lines, line)
			line = rest + word
		case i > 0:
			line += " " + word
		default:
			line += word
		}
	}
	return append(lines, line)
}

// words splits text at spaces, but keeps a unit with its number.
func words(text string) []string {
	var words []string
	for _, word := range strings.Fields(text) {
		switch strings.TrimRight(word, ".,;:)*†") {
		case "ns", "µs", "ms", "s", "%":
			if n := len(words); n > 0 {
				words[n-1] += " " + word
				continue
			}
		}
		words = append(words, word)
	}
	return words
}

// NonEmpty deletes the empty strings from texts.
func NonEmpty(texts []string) []string {
	return slices.DeleteFunc(texts, func(text string) bool { return text == "" })
}
