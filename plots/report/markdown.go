package report

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/results/text"
)

// findings returns the sections that follow the matrix in every format.
func (r *Report) findings() []text.Section {
	all := slices.Concat(r.drillSections(), []text.Section{r.acquireTable()}, r.availability(), r.capacityTables())
	all = append(all, r.missingTable())
	return slices.DeleteFunc(all, text.Section.Empty)
}

// adviceSections returns the two cases, without titles. Drills alone support no advice.
func (r *Report) adviceSections() (all []text.Section) {
	if len(r.Paths) == 0 && len(r.Drills) > 0 {
		return []text.Section{{}} // for the page's title
	}
	for _, c := range []Recommendation{r.Advice.InDatabase, r.Advice.Outside} {
		all = append(all, text.Section{Lead: []string{text.Bold(c.Lead)}, Notes: c.Reasons})
	}
	return all
}

// WriteText writes the report for a terminal. A line with a command may be wider
// than 100 columns, because commands are never wrapped.
func (r *Report) WriteText(w io.Writer) error {
	return render(w, text.Write, slices.Concat(r.adviceSections(), r.withCluster((*Report).compactTables),
		r.withCluster((*Report).findings)))
}

// WriteMarkdown writes the report without its details, for a pull request.
func (r *Report) WriteMarkdown(w io.Writer) error {
	sections := slices.Concat(r.adviceSections(), r.withCluster((*Report).matrixTables),
		r.withCluster((*Report).findings))
	sections = append(sections, r.exemptionsTable())
	sections[0].Title = r.Title
	return render(w, text.Markdown, append(sections, text.Section{Title: "Sources", Lead: []string{r.sourceSummary()}}))
}

func render(w io.Writer, format func(io.Writer, []text.Section) error, sections []text.Section) error {
	var out bytes.Buffer
	if err := format(&out, sections); err != nil {
		return err
	}
	_, err := w.Write(redactPasswords(out.Bytes()))
	return err
}

// sourceSummary lists the source directories and the machine of the first one.
func (r *Report) sourceSummary() string {
	var all []string
	for _, s := range r.Sources {
		entry := fmt.Sprintf("%s (%s, %s, %s)", s.Dir, s.Kind, s.StartedAt.UTC().Format("2006-01-02"), s.Validity)
		if s.Unfinished {
			entry += " UNFINISHED"
		}
		all = append(all, entry)
	}
	if len(all) == 0 {
		return "nothing"
	}
	return strings.Join(all, "; ") + ". Machine: " + machine(r.Sources[0].environment()) + "."
}
