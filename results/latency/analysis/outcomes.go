package analysis

import (
	"maps"
	"slices"
	"strings"

	"lockcost/results/latency"
	"lockcost/results/units"
)

// Outcomes counts how the operations of one or more paths ended.
type Outcomes struct {
	Offered, Granted, Held int64
	// Excluded counts the operations that are in no percentile, because they followed a driver stall
	// or their round is invalid.
	Excluded int64
	// Errors is the sum of ByKind, which includes the kinds "unreplicated" and "expired".
	Errors int64
	ByKind map[string]int64
}

// CountOutcomes adds up the usable and the invalid rounds of the paths.
func CountOutcomes(entries ...*latency.Entry) Outcomes {
	o := Outcomes{ByKind: map[string]int64{}}
	for _, e := range entries {
		for _, round := range counted(unfiltered(*e)) {
			o.add(round)
		}
	}
	maps.DeleteFunc(o.ByKind, func(_ string, n int64) bool { return n == 0 })
	return o
}

// counted returns the rounds whose outcomes count, which are the usable ones and the invalid ones that were not
// interrupted.
func counted(e latency.Entry) []latency.Round {
	rounds := e.Usable()
	for _, round := range e.Selected() {
		if round.Verdict == latency.Invalid && !round.Interrupted {
			rounds = append(rounds, round)
		}
	}
	return rounds
}

func (o *Outcomes) add(round latency.Round) {
	if round.Verdict == latency.Invalid {
		o.Excluded += round.Offered
	} else {
		o.Excluded += round.Driver.Excluded
	}
	o.Offered += round.Offered
	o.Granted += round.Granted
	o.Held += round.Held
	o.Errors += round.Unreplicated + round.Expired + round.Failed()
	o.ByKind["unreplicated"] += round.Unreplicated
	o.ByKind["expired"] += round.Expired
	for kind, n := range round.Errors {
		o.ByKind[kind] += n
	}
}

// Ratio returns n as a fraction of the offered operations.
func (o Outcomes) Ratio(n int64) float64 { return float64(n) / float64(max(o.Offered, 1)) }

// Kinds lists the errors by kind, such as "1,500 redis-oom, 3 unreplicated".
func (o Outcomes) Kinds() string {
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(o.ByKind)) {
		kinds = append(kinds, units.Int(o.ByKind[kind])+" "+kind)
	}
	return strings.Join(kinds, ", ")
}

// Failures adds up latency.Round.Failures over the rounds of a path that count.
func Failures(e latency.Entry, span latency.SpanName) (failed, offered int64) {
	for _, round := range counted(unfiltered(e)) {
		f, o := round.Failures(span)
		failed, offered = failed+f, offered+o
	}
	return failed, offered
}

// FailedRatio returns the share of a path's operations, from 0 to 1, that did not reach the end of a span.
func FailedRatio(e latency.Entry, span latency.SpanName) float64 {
	failed, offered := Failures(e, span)
	return float64(failed) / float64(max(offered, 1))
}

// spanOf returns the span to use in place of the given one for this path. SpanAcquire is replaced by SpanKeyWait
// if the path had hot keys, or else by SpanJob if it takes no lock. Other spans are returned unchanged.
func spanOf(e latency.Entry, span latency.SpanName) latency.SpanName {
	switch {
	case span != latency.SpanAcquire:
	case slices.ContainsFunc(e.Rounds, func(r latency.Round) bool { return r.Spans[latency.SpanKeyWait].Count > 0 }):
		return latency.SpanKeyWait
	case e.Lockless():
		return latency.SpanJob
	}
	return span
}
