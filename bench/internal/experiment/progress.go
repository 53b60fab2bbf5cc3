package experiment

import (
	"time"
)

// Progress is a status update from a long-running command.
type Progress struct {
	Step string // the current activity
	// Warning and Notice are sentences that the user must see. If one is set, the other fields are empty.
	Warning, Notice string
	// Announcement says what load the user's servers are about to get. If it is set, the other fields are empty too.
	Announcement string

	Unit        string // what Done and Total count, such as "runs"; "" before the first measurement
	Done, Total int
	Added       int           // how many of Total were not planned, but are needed because the machine is busy
	Last        string        // the most recently finished item, if any
	Remaining   time.Duration // an estimate
	Interval    *Interval     // the latest interval of a run in progress, or nil
}

// WithInterval adds the latest interval of a run in progress.
func (p Progress) WithInterval(in Interval) Progress {
	p.Interval = &in
	return p
}

// Interval is what one path did since the last report, usually a second ago.
type Interval struct {
	Path string // the path's label
	P99  int64  // acquire P99 in nanoseconds; 0 if nothing was granted
}
