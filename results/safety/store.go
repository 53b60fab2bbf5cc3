package safety

import (
	"lockcost/results"
	"lockcost/results/store"
)

// Failovers saves and loads the records of failover trials.
var Failovers = store.Kind[Failover]{
	File: "failover.json", Schema: FailoverSchema, Noun: "failover trials", Subdir: results.HistoryDir,
	Finalize:    func(_ string, f *Failover) error { SummarizeFailover(f); return nil },
	ResumeState: func(f *Failover) (*[]string, bool) { return &f.Arguments, f.Interrupted },
}

// Drills saves and loads the records of drills.
var Drills = store.Kind[Drill]{
	File: "drill.json", Schema: DrillSchema, Noun: "a drill", Subdir: results.HistoryDir,
	ResumeState: func(d *Drill) (*[]string, bool) { return &d.Arguments, false }, // cannot be resumed
}
