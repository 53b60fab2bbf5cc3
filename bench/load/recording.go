package load

import (
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
)

// Interval holds the results of one job's operations that completed in one second of the measured window, or in
// its final fraction of a second. The last interval also has the operations that were in flight when the window
// ended. If several jobs share a window of less than ten seconds, each job gets a single Interval for all of
// it.
type Interval struct {
	Job           int                          // index in the jobs of Interleave
	WindowStart   time.Time                    // start of the window
	Start, Length time.Duration                // Start counts from WindowStart
	Samples       map[latency.SpanName][]int64 // nanoseconds
	Completed     int64
	Expired       int64
}

// Counts says how some operations have ended. Offered = Completed + Expired, and Completed = Done + Paused + the
// sums of Refused and Failed.
type Counts struct {
	Offered   int64
	Completed int64
	Expired   int64 // not started within the timeout
	Done      int64
	Paused    int64            // would have failed or expired, but only because this machine was paused
	Refused   map[string]int64 // counts by the kind that Plan.Classify returns
	Failed    map[string]int64 // counts by the kind that Plan.Classify returns
	TimedOut  int64            // the part of Failed that timed out
	// FailedLate and TimedOutLate count the operations in Failed and TimedOut that had completed their first
	// stage.
	FailedLate, TimedOutLate int64
}

func newCounts() Counts { return Counts{Refused: map[string]int64{}, Failed: map[string]int64{}} }

func (c *Counts) add(s sample) {
	c.Offered++
	if s.cutOff {
		c.Completed++
		c.Paused++
		return
	}
	if s.expired {
		c.Expired++
		return
	}
	c.Completed++
	switch s.outcome {
	case Refused, GaveUp:
		c.Refused[s.kind]++
	case Failed, TimedOut, Lapsed:
		c.Failed[s.kind]++
		if s.outcome == TimedOut {
			c.TimedOut++
		}
		if s.acquired() {
			c.FailedLate++
			if s.outcome == TimedOut {
				c.TimedOutLate++
			}
		}
	default:
		c.Done++
	}
}

// Recording is the outcome of a run for one job. If several jobs were interleaved, the fields Slots, InWindow and
// Window describe the whole schedule, and not only this job.
type Recording struct {
	Counts        // of all operations
	Whole  Counts // of those that were not partial
	// Slots is how many operations started or expired, including the warm-up.
	Slots int64
	// InWindow counts operations that completed inside the measured window, whatever their
	// intended start, and those that noise may have held up. It is close to Offered unless the system is saturated.
	InWindow int64
	// OnTime counts those of this job's Offered operations that are in InWindow.
	OnTime int64
	// Window is the planned length of the measured window, or its real length if the run was cut short. Rates
	// are computed by dividing by it.
	Window      time.Duration
	WindowStart time.Time // start of the measured window
	Interrupted bool      // cut short, by its context or by an error
	// DisturbedRatio is the share of all operations of the schedule, 0 to 1, whose acquire was due in a disturbed moment
	// (see Plan.Noise).
	DisturbedRatio float64
	// Spans has a histogram of the observed durations for each span. Successful operations that a driver stall
	// delayed are counted in Stats.Excluded, and left out of the spans for the acquire, the job and the stages.
	Spans map[latency.SpanName]*hlog.Histogram
	// Recorded summarizes the same spans in the form that the result files store. It includes lower bounds for
	// the percentiles that driver stalls may have raised.
	Recorded map[latency.SpanName]results.Span
	Stats    latency.DriverStats
}
