package stats

// Interval is a confidence interval in nanoseconds.
type Interval struct {
	LowNS  int64 `json:"low_ns"`
	HighNS int64 `json:"high_ns"`
}

// Including returns the interval, widened if necessary to contain ns.
func (i Interval) Including(ns int64) *Interval {
	return &Interval{min(i.LowNS, ns), max(i.HighNS, ns)}
}

// Wide reports whether the interval, which may be nil, extends more than a quarter of a value to either side of it.
func (i *Interval) Wide(valueNS int64) bool {
	return i != nil && 4*max(valueNS-i.LowNS, i.HighNS-valueNS) > max(valueNS, -valueNS)
}

// MinRounds is the number of rounds that a 95 % confidence interval needs.
const MinRounds = 6

// TailProbability is the error probability on each side of a two-sided bound at 95 %.
const TailProbability = 0.025
