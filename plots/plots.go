// Package plots draws the figures of runs, failover trials and sweeps from their result
// directories. The output is deterministic.
//
// Percentiles come from merged histograms and are never averaged.
package plots

import (
	"fmt"
	"os"
	"path/filepath"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/disk"
)

// Figure is a figure that was saved.
type Figure struct {
	// Name is cost or percentiles for a run, safety or timeline for failovers, and knee for a
	// sweep. Further pages have a number at the end: percentiles-2.
	Name  string   `json:"name"`
	Title string   `json:"title"`
	Files []string `json:"files"` // one PNG and one SVG
	Notes []string `json:"notes"` // what is missing from the figure, and why; also written on it
}

// Draw draws the figures of a summarized record, and saves them in out, which
// it creates if necessary. After an error, it returns the figures that it has written.
func Draw(record any, out string) ([]Figure, error) {
	figures, err := figuresOf(record)
	if err != nil {
		return nil, err
	}
	return save(figures, out)
}

// figuresOf returns the figures of a record in reading order.
func figuresOf(record any) ([]figure, error) {
	switch r := record.(type) {
	case *results.Record:
		return runFigures(r), nil
	case *results.Failover:
		return failoverPlotter{r}.figures(), nil
	case *results.Capacity:
		return newSweepPlotter(r).figures(), nil
	case *results.Drill:
		return drillFigures(r), nil
	}
	return nil, fmt.Errorf("a %T has no figures", record)
}

// figure is a page with its file name.
type figure struct {
	name string
	chart.Page
}

// pages gives names to the pages of one figure: percentiles, percentiles-2.
func pages(name string, all ...chart.Page) []figure {
	figures := make([]figure, len(all))
	for i, page := range all {
		figures[i] = figure{name, page}
		if i > 0 {
			figures[i].name = fmt.Sprintf("%s-%d", name, i+1)
		}
	}
	return figures
}

// numbered adds the page number to the titles, if there are several pages.
func numbered(all []chart.Page) []chart.Page {
	for i := range all {
		if len(all) > 1 {
			all[i].Title += fmt.Sprintf(" (%d of %d)", i+1, len(all))
		}
	}
	return all
}

// save writes each figure as PNG and as SVG.
func save(figures []figure, out string) ([]Figure, error) {
	if err := os.MkdirAll(out, 0o755); err != nil {
		return nil, fmt.Errorf("create figure directory: %w", err)
	}
	var drawn []Figure
	for _, f := range figures {
		saved := Figure{Name: f.name, Title: f.Title, Notes: f.Notes}
		for _, kind := range []struct {
			extension string
			draw      func() ([]byte, error)
		}{{".png", f.PNG}, {".svg", f.SVG}} {
			file := filepath.Join(out, f.name+kind.extension)
			content, err := kind.draw()
			if err != nil {
				return drawn, fmt.Errorf("draw %s: %w", file, err)
			}
			if err := disk.WriteFile(file, content); err != nil {
				return drawn, err
			}
			saved.Files = append(saved.Files, file)
		}
		drawn = append(drawn, saved)
	}
	return drawn, nil
}
