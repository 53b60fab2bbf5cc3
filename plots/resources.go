package plots

import (
	"fmt"
	"image/color"
	"maps"
	"math"
	"slices"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

const resourceCaption = "Lock: lock servers and Sentinels. Network: client and replication traffic. ?: unknown."

// resources has a row for each path whose use of resources was measured.
func (s *runPlotter) resources() (all []resourceRow) {
	rows, paths := s.rows(func(p results.Path) bool { return analysis.ResourcesByRole(p) != nil })
	for i, p := range paths {
		all = append(all, resourceRow{rows[i], analysis.ResourcesByRole(p)})
	}
	return all
}

// resourceRow is a path's resource usage per operation, by server role.
type resourceRow struct {
	chart.Row
	roles map[results.Role]results.Resources
}

// resourceChart draws CPU time as bars, with the bytes beside them.
func resourceChart(all []resourceRow) chart.Rows {
	parts := []part{{"lock", chart.Blue}, {"replicas", chart.SkyBlue}, {"ledger", chart.Orange}}
	var rows []chart.Row
	var times [][]float64
	for _, row := range all {
		cpu := make([]float64, len(parts))
		for _, role := range slices.Sorted(maps.Keys(row.roles)) {
			at := 0
			switch role {
			case results.RoleDriver:
				continue
			case results.RoleReplica:
				at = 1
			case results.RoleLedger:
				at = 2
			}
			cpu[at] += orNaN(row.roles[role].CPUNS)
		}
		row.Cells = []chart.Cell{{Text: bytesText(row.roles)}}
		rows = append(rows, row.Row)
		times = append(times, cpu)
	}
	drawn := stacked("mean CPU time", parts, rows, times)
	drawn.Columns = append(drawn.Columns, chart.Column{Title: "network"})
	return drawn
}

// bytesText formats the sum of client and replication traffic. Replication is counted only
// at the sender.
func bytesText(roles map[results.Role]results.Resources) string {
	sum, prefix := 0.0, ""
	for _, role := range slices.Sorted(maps.Keys(roles)) {
		used := roles[role]
		if role == results.RoleDriver {
			continue
		}
		for _, v := range []float64{orNaN(used.BytesIn), orNaN(used.BytesOut)} {
			if math.IsNaN(v) {
				prefix = "≥ "
			} else {
				sum += v
			}
		}
		if used.ReplicationBytes != nil && role != results.RoleReplica {
			sum += *used.ReplicationBytes
		}
	}
	switch {
	case sum == 0 && prefix != "":
		return "?"
	case sum >= 999.5:
		return fmt.Sprintf("%s%.1f kB", prefix, sum/1000)
	}
	return fmt.Sprintf("%s%.0f B", prefix, sum)
}

// part is one part of the bars, with its name and color.
type part struct {
	title string
	fill  color.Color
}

// stacked returns a bar chart, with the length of each part and the sum beside the
// bars. It omits parts that no row has. An unknown length is NaN.
func stacked(title string, parts []part, rows []chart.Row, lengths [][]float64) chart.Rows {
	all := chart.Rows{Columns: []chart.Column{{Kind: chart.Bars, Title: title}}, Rows: rows, Dense: true}
	var shown []int
	for at, p := range parts {
		if slices.ContainsFunc(lengths, func(row []float64) bool { return row[at] != 0 }) {
			shown = append(shown, at)
			all.Columns = append(all.Columns, chart.Column{Title: p.title, Fill: p.fill})
		}
	}
	all.Columns = append(all.Columns, chart.Column{Title: "total"})
	for i := range rows {
		bar := chart.Cell{}
		var numbers []chart.Cell
		total, prefix := 0.0, ""
		for _, at := range shown {
			length := lengths[i][at]
			text := "–"
			switch {
			case math.IsNaN(length):
				text, prefix = "?", "≥ "
			case length > 0:
				text = units.Duration(int64(length))
				bar.Parts = append(bar.Parts, chart.Part{Length: length, Fill: parts[at].fill})
				total += length
			}
			numbers = append(numbers, chart.Cell{Text: text})
		}
		numbers = append(numbers, chart.Cell{Text: prefix + units.Duration(int64(total))})
		rows[i].Cells = append(append([]chart.Cell{bar}, numbers...), rows[i].Cells...)
	}
	return all
}
