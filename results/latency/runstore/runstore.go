// Package runstore saves the record of a run, together with a file for benchstat and one for spreadsheets.
package runstore

import (
	"io"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/store"
)

// Runs saves and loads the records of runs and sweeps.
var Runs = store.Kind[latency.Record]{
	File: "run.json", Schema: latency.Schema, Noun: "a run",
	Earlier:     latency.EarlierSchemas,
	Views:       map[string]func(io.Writer, *latency.Record) error{"bench.txt": writeBench, "summary.csv": WriteCSV},
	Logs:        logNames,
	Finalize:    func(_ string, r *latency.Record) error { return analysis.SummarizeRecord(r) },
	ResumeState: func(r *latency.Record) (*[]string, bool) { return &r.Arguments, r.Interrupted },
}

func logNames(r *latency.Record) (names []string) {
	for _, e := range r.Entries {
		names = append(names, e.FileName())
	}
	return names
}
