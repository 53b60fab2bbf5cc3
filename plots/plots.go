// Package plots draws the figures of runs, failover trials and sweeps from their result
// directories. The output is deterministic.
//
// Percentiles come from merged histograms and are never averaged. Only means are
// stacked, because only means add up.
package plots

import (
	"fmt"
	"os"
	"path/filepath"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/disk"
	"lockcost/results/store"
	"lockcost/results/text"
	"lockcost/results/units"
)

// Figure is a figure that was saved.
type Figure struct {
	// Name is cost, job, percentiles, stages, timeseries or resources for a run;
	// safety, timeline or failover-time for failovers; knee, rtt or resources for a
	// sweep. Further pages have a number at the end: percentiles-2.
	Name  string   `json:"name"`
	Title string   `json:"title"`
	Files []string `json:"files"` // one PNG and one SVG
	Notes []string `json:"notes"` // what is missing from the figure, and why; also written on it
}

// Drawing is a figure as SVG, in memory, with its texts. Use it for documents that
// contain figures.
type Drawing struct {
	Name    string   // same as Figure.Name
	Title   string   // what it shows
	Warning string   // shown prominently; optional
	Caption []string // paragraphs: what was measured, and how to read it
	Notes   []string // what is missing from the figure, and why
	Body    []byte   // SVG of the chart only, for embedding
}

// Draw draws the figures of the run in dir and saves them in out, which it creates if
// necessary.
func Draw(dir, out string) ([]Figure, error) {
	s, err := load(dir)
	if err != nil {
		return nil, fmt.Errorf("figures of %s: %w", dir, err)
	}
	return save(s.figures(), out)
}

// DrawFailover is like Draw for failover trials.
func DrawFailover(dir, out string) ([]Figure, error) {
	record, err := store.Failovers.Load(dir)
	if err != nil {
		return nil, fmt.Errorf("figures of %s: %w", dir, err)
	}
	return save(failoverPlotter{record}.figures(), out)
}

// DrawCapacity is like Draw for a sweep.
func DrawCapacity(dir, out string) ([]Figure, error) {
	record, err := store.Sweeps.Load(dir)
	if err != nil {
		return nil, fmt.Errorf("figures of %s: %w", dir, err)
	}
	return save(newSweepPlotter(record).figures(), out)
}

// RunDrawings loads the run in dir and draws its figures.
func RunDrawings(dir string) (*results.Record, []Drawing, error) {
	s, err := load(dir)
	if err != nil {
		return nil, nil, err
	}
	drawn, err := drawings(s.figures())
	return s.record, drawn, err
}

// FailoverDrawings draws the figures of failovers. The record must be summarized.
func FailoverDrawings(record *results.Failover) ([]Drawing, error) {
	return drawings(failoverPlotter{record}.figures())
}

// CapacityDrawings draws the figures of a sweep.
func CapacityDrawings(record *results.Capacity) ([]Drawing, error) {
	return drawings(newSweepPlotter(record).figures())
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

// save writes figures into a directory, and creates it if necessary. After an error,
// it returns the figures that it has written.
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

func drawings(figures []figure) ([]Drawing, error) {
	all := make([]Drawing, len(figures))
	for i, f := range figures {
		body, err := f.BodySVG()
		if err != nil {
			return nil, fmt.Errorf("draw figure %s: %w", f.name, err)
		}
		all[i] = Drawing{Name: f.name, Title: f.Title, Warning: f.Warning, Caption: f.Caption, Notes: f.Notes,
			Body: body}
	}
	return all, nil
}

// environmentCaption describes the servers and the machine in one line.
func environmentCaption(env results.Environment, parts ...string) string {
	parts = append(parts, env.Topology)
	if env.CPUs > 0 {
		parts = append(parts, units.Count(env.CPUs, "CPU"))
	}
	return text.JoinNonEmpty(" · ", parts...)
}
