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
	// or their run is invalid.
	Excluded int64
	// Errors is the sum of ByKind, which includes the kinds "unreplicated" and "expired".
	Errors int64
	ByKind map[string]int64
}

// CountOutcomes adds up the usable and the invalid runs of the paths.
func CountOutcomes(paths ...*latency.Path) Outcomes {
	o := Outcomes{ByKind: map[string]int64{}}
	for _, p := range paths {
		for _, run := range counted(unfiltered(*p)) {
			o.add(run)
		}
	}
	maps.DeleteFunc(o.ByKind, func(_ string, n int64) bool { return n == 0 })
	return o
}

// counted returns the runs whose outcomes count, which are the usable ones and the invalid ones that were not
// interrupted.
func counted(p latency.Path) []latency.Run {
	runs := p.Usable()
	for _, run := range p.Selected() {
		if run.Verdict == latency.Invalid && !run.Interrupted {
			runs = append(runs, run)
		}
	}
	return runs
}

func (o *Outcomes) add(run latency.Run) {
	if run.Verdict == latency.Invalid {
		o.Excluded += run.Offered
	} else {
		o.Excluded += run.Driver.Excluded
	}
	o.Offered += run.Offered
	o.Granted += run.Granted
	o.Held += run.Held
	o.Errors += run.Unreplicated + run.Expired + run.Failed()
	o.ByKind["unreplicated"] += run.Unreplicated
	o.ByKind["expired"] += run.Expired
	for kind, n := range run.Errors {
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

// Failures adds up latency.Run.Failures over the rounds of a path that count.
func Failures(p latency.Path, span latency.SpanName) (failed, offered int64) {
	for _, run := range counted(unfiltered(p)) {
		f, o := run.Failures(span)
		failed, offered = failed+f, offered+o
	}
	return failed, offered
}

// FailedRatio returns the share of a path's operations, from 0 to 1, that did not reach the end of a span.
func FailedRatio(p latency.Path, span latency.SpanName) float64 {
	failed, offered := Failures(p, span)
	return float64(failed) / float64(max(offered, 1))
}

// spanOf returns the span to use in place of the given one for this path. SpanAcquire is replaced by SpanKeyWait
// if the path had hot keys, or else by SpanJob if it takes no lock. Other spans are returned unchanged.
func spanOf(p latency.Path, span latency.SpanName) latency.SpanName {
	switch {
	case span != latency.SpanAcquire:
	case slices.ContainsFunc(p.Runs, func(r latency.Run) bool { return r.Spans[latency.SpanKeyWait].Count > 0 }):
		return latency.SpanKeyWait
	case p.Lockless():
		return latency.SpanJob
	}
	return span
}
