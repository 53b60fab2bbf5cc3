// Package plots draws the figures of runs, failover trials and sweeps from their result
// directories. The output is deterministic.
//
// Percentiles come from merged histograms and are never averaged.
package plots

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"

	"lockcost/plots/latencytext"
	"lockcost/results/disk"
	"lockcost/results/latency"
	"lockcost/results/safety"
)

// Figure is a figure that was saved.
type Figure struct {
	// Name is cost, percentiles or wait for a run, compare for several, safety or timeline for failovers, and rate or
	// lag for a sweep. Further pages have a number at the end: percentiles-2.
	Name  string   `json:"name"`
	Title string   `json:"title"`
	Files []string `json:"files"` // one PNG and one SVG
	Notes []string `json:"notes"` // what is missing from the figure, and why; also written on it
}

// Draw draws the figures of a summarized record or of latencytext.Runs, and saves them in out, which
// it creates if necessary. After an error, it returns the figures that it has written.
func Draw(record any, out string) (drawn []Figure, err error) {
	var figures []figure
	switch r := record.(type) {
	case *latency.Record:
		figures = runFigures(r)
	case latencytext.Runs:
		figures = pages("compare", comparePage(r))
	case *safety.Failover:
		figures = failoverFigures(r)
	case *safety.Drill:
		figures = drillFigures(r)
	default:
		return nil, fmt.Errorf("a %T has no figures", record)
	}
	if err := os.MkdirAll(out, 0o755); err != nil {
		return nil, fmt.Errorf("create figure directory: %w", err)
	}
	for _, f := range figures {
		png, svg := filepath.Join(out, f.name+".png"), filepath.Join(out, f.name+".svg")
		if err := cmp.Or(save(png, f.PNG), save(svg, f.SVG)); err != nil {
			return drawn, err
		}
		drawn = append(drawn, Figure{Name: f.name, Title: f.Title, Files: []string{png, svg}, Notes: f.Notes})
	}
	return drawn, nil
}

func save(file string, draw func() ([]byte, error)) error {
	content, err := draw()
	if err != nil {
		return fmt.Errorf("draw %s: %w", file, err)
	}
	return disk.WriteFile(file, content)
}

// failoverFigures returns the figures that the record has data for, in reading order.
func failoverFigures(r *safety.Failover) []figure {
	return append(pages("safety", safetyPage(r)), pages("timeline", timelines(r)...)...)
}
