// Package page writes a review for people who have never seen lockcost: as one HTML file, as
// Markdown, and as a summary for a terminal. It uses none of lockcost's own terms.
package page

import (
	"bytes"
	_ "embed"
	"encoding/base64"
	"errors"
	"fmt"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"lockcost/plots"
	"lockcost/plots/latencytext"
	"lockcost/plots/safetytext"
	"lockcost/plots/text"
	"lockcost/results/assessment"
	"lockcost/results/disk"
	"lockcost/results/latency"
)

// The files that Save writes.
const (
	HTMLFile     = "review.html"
	MarkdownFile = "review.md"
	FigureFile   = "review.svg" // MarkdownFile links to it, and HTMLFile has a copy
)

const (
	title         = "Review of our Redis lock"
	safetyTitle   = "How safe is our lock?"
	harmTitle     = "What does the most harm?"
	figureTitle   = "The latency against the rate, with the SLO"
	appendixTitle = "Appendix"
)

// review adds the texts of the page to a finished review.
type review struct{ *assessment.Review }

// section is a text.Section with the name of its style in page.css.
type section struct {
	text.Section
	Style string
}

// appendix returns the sections that follow the estimates of harm.
func (r review) appendix() []section {
	all := []section{
		{Section: r.needs()}, {Section: r.formulas(), Style: "formulas"},
		{Section: r.change()}, {Section: r.remainder()}, {Section: r.cost(), Style: "remedies"},
		{Section: r.matrix(), Style: "matrix"},
		{Section: r.incident(), Style: "timeline"}, {Section: r.hotKeys()},
	}
	if r.Drill != nil {
		drill := safetytext.DrillSections(r.Drill)
		drill[0].Title = "A failover drill on our own Redis, " + r.Drill.StartedAt.Format("2006-01-02")
		all = append(all, section{Section: drill[0]}, section{Section: drill[1], Style: "wide"})
	}
	return slices.DeleteFunc(append(all, section{Section: r.method()}), func(s section) bool { return s.Empty() })
}

// firstPage returns the recommendation and the answers about the capacity. They can be handed over alone, so they must
// not refer to what follows.
func (r review) firstPage() []text.Section {
	head := text.Section{Title: title, Lead: append(r.alarms(), text.Bold(r.recommendation()), r.capacityConditions())}
	foot := text.Section{Lead: text.NonEmpty([]string{r.footnote()})}
	return slices.Concat([]text.Section{head}, r.capacity(), []text.Section{r.code(), foot})
}

// introduction begins the second sheet. It explains the † for all that follows, because the first may have none.
func (r review) introduction() string {
	sections := append(r.answers(), text.Section{Lead: append(r.estimates(), r.service())})
	for _, s := range r.appendix() {
		sections = append(sections, s.Section)
	}
	return text.JoinNonEmpty(" ", r.service(), legend(sections...))
}

// secondPage returns the answers that come from the faults, and the estimates of harm.
func (r review) secondPage() []text.Section {
	return slices.Concat([]text.Section{{Title: safetyTitle, Lead: []string{r.introduction()}}}, r.answers(),
		[]text.Section{{Title: harmTitle, Lead: r.estimates()}})
}

// WriteText writes the answers of a review for a terminal.
func WriteText(w io.Writer, record *assessment.Review) error {
	if record.Interrupted {
		_, err := fmt.Fprintln(w, "The review is unfinished. What it has measured is in its subdirectories.")
		return err
	}
	r := review{record}
	return text.Write(w, append(text.Fold(r.firstPage()), r.secondPage()...))
}

// Save writes the page of a finished review into dir, as HTMLFile, MarkdownFile and FigureFile. It replaces
// a page only if that is as lockcost wrote it. It gives any other a free name, and returns those even with an error.
// If such a page shows another FigureFile, the new figure gets a number.
func Save(record *assessment.Review, dir string) ([]Kept, error) {
	r := review{record}
	figure, err := plots.RateSVG(r.measuredSweep())
	if err != nil {
		return nil, fmt.Errorf("drawing %s: %w", FigureFile, err)
	}
	var html, markdown bytes.Buffer
	figureFile := figureName(dir, figure)
	if err := r.writeHTML(&html, figure); err != nil {
		return nil, fmt.Errorf("writing %s: %w", HTMLFile, err)
	}
	if err := r.writeMarkdown(&markdown, figureFile); err != nil {
		return nil, fmt.Errorf("writing %s: %w", MarkdownFile, err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, disk.WrapError("create directory", dir, err)
	}
	keptHTML, htmlErr := writePage(filepath.Join(dir, HTMLFile), html.Bytes())
	keptMarkdown, markdownErr := writePage(filepath.Join(dir, MarkdownFile), markdown.Bytes())
	return append(keptHTML, keptMarkdown...),
		errors.Join(htmlErr, markdownErr, disk.WriteFile(filepath.Join(dir, figureFile), figure))
}

func (r review) writeMarkdown(w io.Writer, figureFile string) error {
	for _, sheet := range [][]text.Section{r.firstPage(), append(r.secondPage(), r.chartTable())} {
		if err := text.Markdown(w, sheet); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(w); err != nil {
			return err
		}
	}
	appendix := []text.Section{{Title: appendixTitle, Image: text.Image{File: figureFile, Description: figureTitle}}}
	for _, s := range r.appendix() {
		appendix = append(appendix, s.Section)
	}
	return text.Markdown(w, appendix)
}

var (
	//go:embed page.html.tmpl
	pageTemplate string
	//go:embed page.css
	pageStyle string
)

func (r review) writeHTML(w io.Writer, figure []byte) error {
	funcs := template.FuncMap{"marked": marked, "leading": leading, "shade": shade}
	page, err := template.New("page").Funcs(funcs).Parse(pageTemplate)
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{
		"Title": title, "Style": template.CSS(pageStyle), "Alarms": r.alarms(), "Service": r.introduction(),
		"Conditions": r.capacityConditions(), "SafetyTitle": safetyTitle,
		"Recommendation": r.recommendation(), "Capacity": r.capacity(), "Code": r.code(), "Footnote": r.footnote(),
		"Figure":      template.URL("data:image/svg+xml;base64," + base64.StdEncoding.EncodeToString(figure)),
		"FigureTitle": figureTitle, "HarmTitle": harmTitle, "Estimates": r.estimates(),
		"Answers": r.answers(), "Charts": r.charts(), "AppendixTitle": appendixTitle, "Appendix": r.appendix(),
	})
}

var beforeUnit = regexp.MustCompile(`(\d) (%|ms\b|s\b|\d)`)

// leading returns a paragraph with its first sentence in bold.
func leading(paragraph string) template.HTML {
	first, rest, _ := strings.Cut(paragraph+" ", ". ")
	return marked(text.Bold(first+".")) + " " + marked(rest)
}

// marked turns the markup of package text into HTML.
func marked(cell string) template.HTML {
	plain, mark := text.StripMarkup(cell)
	plain = beforeUnit.ReplaceAllString(template.HTMLEscapeString(plain), "$1&nbsp;$2")
	switch mark {
	case "**":
		plain = "<strong>" + plain + "</strong>"
	case "`":
		plain = "<code>" + plain + "</code>"
	}
	return template.HTML(plain)
}

// shade returns the class in page.css for a cell of the capacity, the matrix or the timeline.
func shade(cell string) string {
	cell, _, _ = strings.Cut(cell, " (reconnected")
	switch {
	case strings.HasPrefix(cell, "**"), cell == latencytext.Overloaded, strings.HasSuffix(cell, string(latency.SLOMissed)):
		return "bad"
	case cell == "":
		return "empty"
	case cell == "does not apply", strings.HasPrefix(cell, "cannot be tested"):
		return "void"
	case strings.Contains(cell, string(latency.SLOInconclusive)):
		return "open"
	case strings.HasPrefix(cell, noHarm+","):
		return "outage"
	case cell == noHarm, strings.HasSuffix(cell, " "+string(latency.SLOMet)):
		return "good"
	}
	return "other"
}
