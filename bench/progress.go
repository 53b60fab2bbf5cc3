package bench

import (
	"time"

	"lockcost/results"
)

// Progress says what is going on in a run, a sweep, failovers or tests of
// claims.
type Progress struct {
	Step string // what is being done, in words
	// Warning is a sentence that the user must see; "" for none. It comes in a
	// Progress of its own.
	Warning string

	Unit        string // what Done and Total count, such as "runs"; "" before the first measurement
	Done, Total int
	Last        string        // what ended last, in words; "" if nothing has
	Remaining   time.Duration // estimated time to the end

	Path     string       // label of the path that the next two are about
	Interval *Interval    // its latest interval, or nil; valid only during the call
	Finished *results.Run // its run that has just ended, or nil
}

// WithInterval adds the latest interval of a run in progress.
func (p Progress) WithInterval(in Interval) Progress {
	p.Path, p.Interval = in.Path, &in
	return p
}
