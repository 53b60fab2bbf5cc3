package results

// Span holds the distribution of one span in one run, in nanoseconds. Minimum and
// maximum are exact. A percentile with too few samples is nil (see MinSamples). A
// span without samples is not in the run's map.
type Span struct {
	Count  int64  `json:"count"`
	MinNS  int64  `json:"min_ns"`
	MeanNS int64  `json:"mean_ns"`
	P50NS  *int64 `json:"p50_ns"`
	P90NS  *int64 `json:"p90_ns"`
	P99NS  *int64 `json:"p99_ns"`
	P999NS *int64 `json:"p99_9_ns"`
	MaxNS  int64  `json:"max_ns"`

	// AdjustedNS holds the percentiles with driver stalls subtracted from the operations that
	// they overlapped, which gives lower bounds. Unchanged percentiles are absent.
	AdjustedNS map[Percentile]int64 `json:"adjusted_ns,omitempty"`
	// TimedOutNS is the shortest time after which an operation timed out, or 0 if
	// none did. A percentile that is as long or longer is a lower bound.
	TimedOutNS int64 `json:"timed_out_ns,omitempty"`

	// Histogram holds the samples in HdrHistogram's compressed V2 encoding, so that runs
	// can be merged. AdjustedHistogram has them without the driver stalls that they
	// overlapped, if there were any. Both are set only for latency.PooledSpans and the quiet spans.
	Histogram         string `json:"histogram,omitempty"`
	AdjustedHistogram string `json:"adjusted_histogram,omitempty"`
}

// At returns percentile p of the span in nanoseconds. ok is false if the record
// does not have it.
func (s Span) At(p Percentile) (ns int64, ok bool) {
	var value *int64
	switch p {
	case P50:
		value = s.P50NS
	case P90:
		value = s.P90NS
	case P99:
		value = s.P99NS
	case P999:
		value = s.P999NS
	}
	if value == nil {
		return 0, false
	}
	return *value, true
}
