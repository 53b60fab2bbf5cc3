package analysis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/units"
)

// MaxErrorRatio is the share of a path's operations that may fail before its result
// is inconclusive.
const MaxErrorRatio = 0.01

// Outcomes counts how the operations of one or more paths ended.
type Outcomes struct {
	Offered, Granted, Held int64
	// Excluded operations are in no percentile: they followed a driver stall, or their
	// run is invalid.
	Excluded int64
	// Errors is the sum of ByKind, which includes the kinds "unreplicated" and
	// "expired".
	Errors int64
	ByKind map[string]int64
}

// CountOutcomes adds up the usable and the invalid runs of the paths.
func CountOutcomes(paths ...*results.Path) Outcomes {
	o := Outcomes{ByKind: map[string]int64{}}
	for _, p := range paths {
		for _, run := range p.Usable() {
			o.add(run)
			o.Excluded += run.Driver.Excluded
		}
		for _, run := range p.Runs {
			if run.Verdict == results.Invalid && !run.Interrupted {
				o.add(run)
				o.Excluded += run.Offered
			}
		}
	}
	maps.DeleteFunc(o.ByKind, func(_ string, n int64) bool { return n == 0 })
	return o
}

func (o *Outcomes) add(run results.Run) {
	o.Offered += run.Offered
	o.Granted += run.Granted
	o.Held += run.Held
	o.Errors += run.Failed() + run.Unreplicated + run.Expired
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

// Problem explains why a summarized path's result is missing or inconclusive. It returns
// "" if the result can be trusted.
func Problem(p results.Path) string {
	usable := p.Usable()
	outcomes := CountOutcomes(&p)
	auditFailed := slices.IndexFunc(usable, func(r results.Run) bool { return r.AuditFailure != "" })
	switch {
	case len(p.Runs) == 0:
		return "not measured"
	case overload(p) != "":
		return overload(p)
	case auditFailed >= 0:
		return usable[auditFailed].AuditFailure
	case p.Summary[spanOf(p, results.SpanAcquire)][results.P99].Samples == 0:
		return cmp.Or(FirstReason(p.Runs, results.Invalid), fmt.Sprintf("a P99 needs %d samples",
			results.MinSamples(results.P99)))
	case outcomes.Ratio(outcomes.Excluded) > maxExcludedRatio:
		return cmp.Or(FirstReason(p.Runs, results.Invalid), "too many driver stalls")
	}
	return ""
}

// overload describes how a path failed or saturated, or returns "".
func overload(p results.Path) string {
	usable := p.Usable()
	saturated := slices.DeleteFunc(slices.Clone(usable), func(r results.Run) bool {
		return r.Verdict != results.Saturated
	})
	outcomes := CountOutcomes(&p)
	switch {
	case outcomes.Ratio(outcomes.Errors) > MaxErrorRatio:
		return fmt.Sprintf("%s of the operations failed (%s)", units.Percent(outcomes.Ratio(outcomes.Errors)),
			outcomes.Kinds())
	case len(saturated) > 0 && 2*len(saturated) >= len(usable):
		if failovers := saturated[0].Failovers; len(failovers) > 0 {
			return failovers[0]
		}
		return "saturated: " + cmp.Or(FirstReason(saturated, results.Saturated), "the system did not keep up")
	case p.Solo != nil && p.Solo.Verdict == results.Saturated:
		return "saturated in the solo run: " + FirstReason([]results.Run{*p.Solo}, results.Saturated)
	}
	return ""
}

// Problems names the paths that have a Problem, and gives that of the first. It
// returns "" if there are none.
func Problems(paths []results.Path) string {
	var names []string
	first := ""
	for _, p := range paths {
		if problem := Problem(p); problem != "" && !p.Control && !slices.Contains(names, p.Name()) {
			names = append(names, p.Name())
			first = cmp.Or(first, p.Label()+": "+problem)
		}
	}
	if len(names) > 1 {
		return first + "; also inconclusive: " + strings.Join(names[1:], ", ")
	}
	return first
}

// spanOf returns the job in place of the acquire for a path that takes no lock.
func spanOf(p results.Path, span results.SpanName) results.SpanName {
	if span == results.SpanAcquire && p.Lockless() {
		return results.SpanJob
	}
	return span
}
