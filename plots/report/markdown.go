package report

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"lockcost/plots/text"
)

// findings returns the sections between the advice and the appendices. matrix chooses the
// layout of the safety matrix. All results on Redis Cluster come after the others.
func (r *Report) findings(matrix func(*Report) []text.Section) []text.Section {
	all := r.topologySections(matrix, nil)
	if r.Cluster != nil {
		all = r.Cluster.topologySections(matrix, all)
	}
	return slices.DeleteFunc(append(all, r.missingTable()), text.Section.Empty)
}

// topologySections appends the results of one topology to earlier sections, without
// repeating the legends of their tables.
func (r *Report) topologySections(matrix func(*Report) []text.Section, earlier []text.Section) []text.Section {
	var shown []string
	for _, s := range earlier {
		shown = append(shown, s.Notes...)
	}
	for _, run := range r.Runs {
		shown = without(shown, run.Warnings)
	}
	all := slices.Concat(matrix(r), []text.Section{r.acquireTable()}, r.drillSections(), r.availability(),
		r.capacityTables())
	for _, s := range all {
		if len(s.Rows) > 0 {
			s.Notes = without(s.Notes, shown)
		}
		if r.onCluster() {
			s.Title = "Redis Cluster · " + s.Title
		}
		earlier = append(earlier, s)
	}
	return earlier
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
	return render(w, text.Write, append(r.adviceSections(), r.findings((*Report).compactTables)...))
}

// WriteMarkdown writes the report without its details, for a pull request.
func (r *Report) WriteMarkdown(w io.Writer) error {
	sections := append(r.adviceSections(), r.findings((*Report).matrixTables)...)
	sections[0].Title = r.Title
	return render(w, text.Markdown, append(sections, r.pathsTable(), r.exemptionsTable(), r.sourceList()))
}

func render(w io.Writer, format func(io.Writer, []text.Section) error, sections []text.Section) error {
	var out bytes.Buffer
	if err := format(&out, sections); err != nil {
		return err
	}
	_, err := w.Write(redactPasswords(out.Bytes()))
	return err
}

// sourceList lists the source directories and the machine of the first one.
func (r *Report) sourceList() text.Section {
	list := text.Section{Title: "Sources"}
	for _, s := range r.Sources {
		entry := fmt.Sprintf("%s: %s, %s, %s", s.Dir, s.Kind, s.StartedAt.UTC().Format("2006-01-02"), s.Validity)
		if s.Unfinished {
			entry += ", UNFINISHED"
		}
		list.Notes = append(list.Notes, entry)
	}
	if len(r.Sources) > 0 {
		list.Lead = []string{"Machine of the first: " + machine(r.Sources[0].environment()) + "."}
	}
	return list
}
