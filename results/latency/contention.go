package latency

import (
	"lockcost/results"
)

// The spans of a run with hot keys, which are keys that many jobs compete for. They include every job that arrived
// in the measured window, and count from the start of the job.
const (
	// SpanKeyWait lasts until a job has its hot key to itself: until the lock or the row lock is
	// granted, or an optimistic job begins the attempt that succeeds. A job that gave up counts as
	// a timeout.
	SpanKeyWait SpanName = "key_wait"
	// SpanKeyWaitFailed repeats the samples of SpanKeyWait whose jobs did not get the key.
	SpanKeyWaitFailed SpanName = "key_wait_failed"
	// SpanIdealWait is how long the job would have waited in a FIFO queue that hands the key over without delay.
	// It is simulated from the recorded arrival times and the times for which the jobs held the key.
	SpanIdealWait SpanName = "ideal_wait"
	// SpanHandOver lasts from a release to the next grant, if a job was waiting.
	SpanHandOver SpanName = "hand_over"
	// SpanColdJob is the latency of the jobs that have a key of their own.
	SpanColdJob SpanName = "cold_job"
)

// Contention counts the jobs of a run that asked for a hot key.
type Contention struct {
	Keys     int   `json:"keys"`
	WindowNS int64 `json:"window_ns"`
	Jobs     int64 `json:"jobs"`    // jobs that arrived in the measured window
	Granted  int64 `json:"granted"` // those of Jobs that were granted the key
	GaveUp   int64 `json:"gave_up"` // found the key held until the acquire timeout
	// Waiters counts the jobs that found the key held. Overtaken counts those waiters that got the key
	// after a job that arrived later.
	Waiters   int64 `json:"waiters"`
	Overtaken int64 `json:"overtaken"`
	Payments  int64 `json:"payments"`   // exceeds Granted if optimistic jobs paid more than once
	Completed int64 `json:"completed"`  // jobs that succeeded in the window, whenever they arrived
	ServiceNS int64 `json:"service_ns"` // total time from a grant to the end of its release
}

// Add adds the counts of another run.
func (c *Contention) Add(o Contention) {
	c.Keys = o.Keys
	c.WindowNS += o.WindowNS
	c.Jobs += o.Jobs
	c.Granted += o.Granted
	c.GaveUp += o.GaveUp
	c.Waiters += o.Waiters
	c.Overtaken += o.Overtaken
	c.Payments += o.Payments
	c.Completed += o.Completed
	c.ServiceNS += o.ServiceNS
}

// HotKey is what a path did on the hot keys, over all its rounds. A number is 0 if it is unknown.
type HotKey struct {
	// LimitPerS is how many jobs per second one key could serve if waiting jobs did not slow down the holder, and
	// the key passed to the next job without delay.
	LimitPerS float64 `json:"limit_per_s"`
	// Utilization is a key's arrival rate divided by LimitPerS. Above 1 the key is overloaded.
	Utilization float64 `json:"utilization_ratio"`
	// Busy is the share of the time for which a key was held. It exceeds Utilization if jobs hold
	// the key for longer under this load than alone.
	Busy        float64 `json:"busy_ratio,omitempty"`
	GoodputPerS float64 `json:"goodput_per_s"` // jobs that succeeded, on all hot keys

	Wait  map[results.Percentile]Latency `json:"wait"`  // see SpanKeyWait
	Ideal map[results.Percentile]Latency `json:"ideal"` // see SpanIdealWait
	Cold  map[results.Percentile]Latency `json:"cold"`  // see SpanColdJob

	HandOverNS     int64   `json:"hand_over_ns"`    // mean time from a release to the next grant
	GaveUpRatio    float64 `json:"gave_up_ratio"`   // share of the jobs that gave up
	OvertakenRatio float64 `json:"overtaken_ratio"` // share of the waiters that were overtaken
	// The mean numbers of round trips and payments per grant. The round trips are those to the lock's
	// server, or to the ledger if the path has none.
	Requests float64 `json:"requests_per_grant"`
	Payments float64 `json:"payments_per_grant"`
	// Sleeps means that the key stood free while its waiters slept between two attempts.
	Sleeps bool `json:"sleeps"`
	// Disturbed is Entry.Disturbed of the wait, for a review.
	Disturbed bool `json:"disturbed,omitempty"`
}
