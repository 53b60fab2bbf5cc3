// Package page writes a review for people who have never seen lockcost: as one HTML file, as
// Markdown, and as a summary for a terminal. It uses none of lockcost's own terms.
package page

import (
	"bytes"
	_ "embed"
	"fmt"
	"html/template"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"lockcost/plots/text"
	"lockcost/results/analysis"
	"lockcost/results/disk"
)

// The files that Save writes.
const (
	HTMLFile     = "review.html"
	MarkdownFile = "review.md"
)

const (
	title         = "Review of our Redis lock"
	appendixTitle = "Appendix"
)

// review adds the texts of the page to a finished review.
type review struct{ *analysis.Review }

// section is a text.Section with the name of its style in page.css.
type section struct {
	text.Section
	Style string
}

// appendix returns the sections that follow the first page.
func (r review) appendix() []section {
	all := []section{
		{Section: r.formulas(), Style: "formulas"},
		{Section: r.change()}, {Section: r.remainder()}, {Section: r.cost(), Style: "remedies"},
		{Section: r.matrix(), Style: "matrix"},
		{Section: r.incident(), Style: "timeline"}, {Section: r.hotKeys()},
	}
	if r.Drill != nil {
		drill := text.DrillSections(r.Drill)
		drill[0].Title = "A failover drill on our own Redis, " + r.Drill.StartedAt.Format("2006-01-02")
		all = append(all, section{Section: drill[0]}, section{Section: drill[1], Style: "wide"})
	}
	return slices.DeleteFunc(append(all, section{Section: r.method()}), func(s section) bool { return s.Empty() })
}

// firstPage returns the sections that describe the service, answer the four questions, and give the charts as a
// table. They can be handed over alone, so they must not refer to the appendix.
func (r review) firstPage() []text.Section {
	all := []text.Section{{Title: title, Lead: slices.Concat(r.alarms(), r.service())}}
	for _, a := range r.answers() {
		all = append(all, text.Section{Title: a.Question, Lead: []string{a.Text}})
	}
	return append(all, r.chartTable())
}

// WriteText writes the first page of a review for a terminal.
func WriteText(w io.Writer, record *analysis.Review) error {
	if record.Interrupted {
		_, err := fmt.Fprintln(w, "The review is unfinished. What it has measured is in its subdirectories.")
		return err
	}
	return text.Write(w, review{record}.firstPage())
}

// Save writes the page of a finished review into dir, as HTMLFile and MarkdownFile.
func Save(record *analysis.Review, dir string) error {
	r := review{record}
	var html, markdown bytes.Buffer
	if err := r.writeHTML(&html); err != nil {
		return fmt.Errorf("writing %s: %w", HTMLFile, err)
	}
	if err := r.writeMarkdown(&markdown); err != nil {
		return fmt.Errorf("writing %s: %w", MarkdownFile, err)
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return disk.WrapError("create directory", dir, err)
	}
	if err := disk.WriteFile(filepath.Join(dir, HTMLFile), html.Bytes()); err != nil {
		return err
	}
	return disk.WriteFile(filepath.Join(dir, MarkdownFile), markdown.Bytes())
}

func (r review) writeMarkdown(w io.Writer) error {
	if err := text.Markdown(w, r.firstPage()); err != nil {
		return err
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	appendix := []text.Section{{Title: appendixTitle}}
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

func (r review) writeHTML(w io.Writer) error {
	page, err := template.New("page").Funcs(template.FuncMap{"marked": marked, "shade": shade}).Parse(pageTemplate)
	if err != nil {
		return err
	}
	return page.Execute(w, map[string]any{
		"Title": title, "Style": template.CSS(pageStyle), "Alarms": r.alarms(), "Service": r.service(),
		"Answers": r.answers(), "Charts": r.charts(), "AppendixTitle": appendixTitle, "Appendix": r.appendix(),
	})
}

// marked turns the markup of package text into HTML.
func marked(cell string) template.HTML {
	plain, mark := text.StripMarkup(cell)
	plain = template.HTMLEscapeString(plain)
	switch mark {
	case "**":
		plain = "<strong>" + plain + "</strong>"
	case "`":
		plain = "<code>" + plain + "</code>"
	}
	return template.HTML(plain)
}

// shade returns the class in page.css for a cell of the matrix or the timeline.
func shade(cell string) string {
	switch {
	case strings.HasPrefix(cell, "**"):
		return "bad"
	case cell == "":
		return "empty"
	case cell == noHarm:
		return "good"
	}
	return "other"
}
