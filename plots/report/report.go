// Package report builds a capacity review report from result directories, as a
// self-contained HTML page and as a shorter Markdown version.
//
// Read loads a directory, Make computes the report, and its methods render it.
package report

import (
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
)

// Schema names the layout of the report as JSON.
const Schema = "lockcost/report/v5"

// Options configures Make.
type Options struct {
	Title string // "" for the default title
	// Describe describes what a path does, and which schema change it needs. It may be nil.
	Describe func(path string) (summary, schemaChange string)
}

// Report holds the content of the page as data.
type Report struct {
	Schema string `json:"schema"`
	Title  string `json:"title"`

	Advice    Advice              `json:"advice"`
	Paths     []Path              `json:"paths"`
	Runs      []RunCosts          `json:"runs"`
	Crashes   []analysis.Crash    `json:"crashes"`
	Blockages []analysis.Blockage `json:"unpaid_orders"`
	Drills    []Drill             `json:"drills,omitempty"`
	Limits    []results.Limit     `json:"capacity"`
	Missing   []Missing           `json:"not_measured"`
	Sources   []Source            `json:"sources,omitempty"`
	// Cluster has the results on Redis Cluster if there are others too. Results on one
	// topology say nothing about the other.
	Cluster *Report `json:"cluster,omitempty"`

	combined []Source // those that the results come from
}

// Path is a row of the safety matrix, with a description of the path.
type Path struct {
	analysis.Safety
	Summary      string `json:"summary,omitempty"`
	SchemaChange string `json:"schema_change,omitempty"`

	lockless bool
}

// Source is one directory with results.
type Source struct {
	Number    int       `json:"source"` // from 1
	Dir       string    `json:"dir"`
	Kind      Kind      `json:"kind"`
	StartedAt time.Time `json:"started_at"`
	EndedAt   time.Time `json:"ended_at"`
	// Unfinished means that not everything was measured.
	Unfinished bool   `json:"unfinished"`
	Validity   string `json:"validity"` // human-readable

	content
}
