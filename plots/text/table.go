package text

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"unicode/utf8"
)

// Absent stands in a table for a number that is unknown, for example because there are too few samples.
const Absent = "–"

// Columns aligns rows of cells in columns, indented by two spaces. If a row is
// shorter than the others, its last cell may be wider than its column.
func Columns(rows [][]string) []string {
	var out strings.Builder
	table := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, row := range rows {
		texts := make([]string, len(row))
		for i, cell := range row {
			texts[i], _ = StripMarkup(cell)
		}
		fmt.Fprintln(table, "  "+strings.Join(texts, "\t"))
	}
	_ = table.Flush() // a strings.Builder cannot fail
	lines := strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
	for i, line := range lines {
		lines[i] = strings.TrimRight(line, " ")
	}
	return lines
}

// Width is the maximum line length, in columns.
const Width = 100

// FitsTerminal reports whether no line of a table is wider than Width.
func FitsTerminal(rows [][]string) bool {
	return !slices.ContainsFunc(Columns(rows), func(line string) bool { return utf8.RuneCountInString(line) > Width })
}

// Fold returns sections whose tables fit a terminal, as far as their longest words allow. It breaks the headings into
// several lines first, and then the cells of the widest columns. Each table must have rows of the same length.
func Fold(sections []Section) []Section {
	sections = slices.Clone(sections)
	for i, s := range sections {
		if len(s.Rows) < 2 || FitsTerminal(s.Rows) {
			continue
		}
		widths := columnWidths(s.Rows)
		sections[i].Rows = nil
		for _, row := range s.Rows {
			sections[i].Rows = append(sections[i].Rows, foldRow(row, widths)...)
		}
	}
	return sections
}

// columnWidths returns the widths with which Fold breaks the cells of a table.
func columnWidths(rows [][]string) []int {
	widths, total := make([]int, len(rows[0])), 0
	for i, heading := range rows[0] {
		widths[i] = (utf8.RuneCountInString(heading) + 3) / 2 // about two lines
		for _, word := range words(heading) {
			widths[i] = max(widths[i], utf8.RuneCountInString(word))
		}
		for _, row := range rows[1:] {
			widths[i] = max(widths[i], utf8.RuneCountInString(row[i]))
		}
		total += 2 + widths[i]
	}
	for ; total > Width; total-- {
		widths[slices.Index(widths, slices.Max(widths))]--
	}
	return widths
}

// foldRow returns the lines of a row. The first cell's further lines are indented, to show where a row begins.
func foldRow(row []string, widths []int) (lines [][]string) {
	for i, cell := range row {
		indent := ""
		if i == 0 {
			indent = "  "
		}
		for n, line := range wrap(widths[i], "", indent, cell) {
			if n == len(lines) {
				lines = append(lines, make([]string, len(row)))
			}
			lines[n][i] = line
		}
	}
	return lines
}

// A RowGroup is a part of a table below a heading, which may be empty. Each row begins with a name.
type RowGroup struct {
	Heading string
	Rows    [][]string
}

// GroupedColumns is like Columns for a table whose header is followed by groups of rows.
func GroupedColumns(header []string, groups []RowGroup) []string {
	rows := [][]string{header}
	above := map[int][]string{} // lines to insert, by row
	for _, g := range groups {
		above[len(rows)] = append(above[len(rows)], NonEmpty(Wrap("", "  ", g.Heading))...)
		rows = append(rows, g.Rows...)
	}
	// The longest names get lines of their own until the table fits.
	for length := Width; length > 0 && !FitsTerminal(rows); length-- {
		for i, row := range rows {
			if len(row[0]) >= length {
				above[i] = append(above[i], "  "+row[0])
				row[0] = ""
			}
		}
	}
	var lines []string
	for i, line := range Columns(rows) {
		lines = append(append(lines, above[i]...), line)
	}
	return lines
}
