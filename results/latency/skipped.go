package latency

import "slices"

// A SkippedJob is the job of a path that holds a connection to the ledger while it pays, and was not measured because
// lockcost could not have so many.
type SkippedJob struct {
	Path     string  `json:"path"`       // see Entry.Name
	RatePerS float64 `json:"rate_per_s"` // in a sweep, the lowest of the user's rates at which it did not fit
	Reason   string  `json:"reason"`
	// LockOf names the path whose acquire stands for that of this one, because it takes the same lock. It is "" if none
	// was measured.
	LockOf string `json:"lock_of,omitempty"`
}

// LeavesOpen reports whether an SLO cannot be decided for the path without its job.
func (j SkippedJob) LeavesOpen(slo SLO) bool { return slo.Span == SpanJob || j.LockOf == "" }

// SkipSamePaths reports whether two lists name the same paths. Their reasons vary with the load of the ledger.
func SkipSamePaths(a, b []SkippedJob) bool {
	return slices.EqualFunc(a, b, func(a, b SkippedJob) bool { return a.Path == b.Path })
}
