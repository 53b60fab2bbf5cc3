package load

import (
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
)

// Interval is what completed in one second of the measured window, or in its final fraction of a
// second. The last interval also has the operations that were in flight when the window ended. A short
// interleaved window is a single interval.
type Interval struct {
	Job           int                          // index in the jobs of Interleave
	WindowStart   time.Time                    // start of the window
	Start, Length time.Duration                // Start counts from WindowStart
	Samples       map[results.SpanName][]int64 // nanoseconds
	Completed     int64
	Expired       int64
	Refused       map[string]int64 // by kind
	Failed        map[string]int64 // by kind
	TimedOut      int64            // the part of Failed that timed out
}

// Recording is the outcome of a run. Offered = Completed + Expired, and
// Completed = Done + the sums of Refused and Failed. After Interleave, Slots, InWindow
// and Window are those of the whole schedule.
type Recording struct {
	Offered   int64
	Completed int64
	Expired   int64 // not started within the timeout
	Done      int64
	Refused   map[string]int64 // by kind
	Failed    map[string]int64 // by kind
	TimedOut  int64            // the part of Failed that timed out
	// The parts of Failed and TimedOut that had completed the first stage.
	FailedLate, TimedOutLate int64
	// Slots is how many operations started or expired, including the warm-up.
	Slots int64
	// InWindow counts operations that completed inside the measured window, whatever their
	// intended start. It is close to Offered unless the system is saturated.
	InWindow int64
	// Window is the planned length of the measured window, or its real length
	// if the run was cut short. Rates refer to it.
	Window      time.Duration
	WindowStart time.Time // start of the measured window
	Interrupted bool      // cut short, by its context or by an error
	// Spans has each operation's times as the driver saw them, except for
	// those excluded after driver stalls (Stats.Excluded).
	Spans map[results.SpanName]*hlog.Histogram
	// Recorded has the same spans in the form that is stored, with their bounds.
	Recorded map[results.SpanName]results.Span
	Stats    results.DriverStats
}
