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

// Outcomes counts how the operations of one or more paths ended.
type Outcomes struct {
	Offered, Granted, Held int64
	// Excluded counts the operations that are in no percentile, because they followed a driver stall
	// or their run is invalid.
	Excluded int64
	// Errors is the sum of ByKind, which includes the kinds "unreplicated" and "expired". It leaves out the
	// operations that timed out while the machine was disturbed, because no server is to blame for those.
	Errors int64
	ByKind map[string]int64
}

// CountOutcomes adds up the usable and the invalid runs of the paths.
func CountOutcomes(paths ...*results.Path) Outcomes {
	o := Outcomes{ByKind: map[string]int64{}}
	for _, p := range paths {
		for _, run := range counted(*p) {
			o.add(run)
		}
	}
	maps.DeleteFunc(o.ByKind, func(_ string, n int64) bool { return n == 0 })
	return o
}

// counted returns the runs whose outcomes count, which are the usable ones and the invalid ones that were not
// interrupted.
func counted(p results.Path) []results.Run {
	runs := p.Usable()
	for _, run := range p.Runs {
		if run.Verdict == results.Invalid && !run.Interrupted {
			runs = append(runs, run)
		}
	}
	return runs
}

func (o *Outcomes) add(run results.Run) {
	if run.Verdict == results.Invalid {
		o.Excluded += run.Offered
	} else {
		o.Excluded += run.Driver.Excluded
	}
	o.Offered += run.Offered
	o.Granted += run.Granted
	o.Held += run.Held
	count := func(kind string, n int64, delayed bool) {
		if !delayed || run.Disturbance == "" {
			o.Errors += n
			o.ByKind[kind] += n
		}
	}
	count("unreplicated", run.Unreplicated, true)
	count("expired", run.Expired, true)
	for kind, n := range run.Errors {
		count(kind, n, causedByDelay(run, kind))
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

// Problem explains why a metric of a summarized path is missing or inconclusive. It returns
// "" if the metric can be trusted.
func Problem(p results.Path, metric results.SpanName) string {
	usable := p.Usable()
	outcomes := CountOutcomes(&p)
	invalid := FirstReason(p.Runs, metric, results.Invalid)
	unaudited := slices.IndexFunc(usable, func(r results.Run) bool { return r.AuditFailure != "" })
	needed := results.P99
	if p.LedgerSync { // only the P50 is reported, and a slow disk may allow too few jobs for a P99
		needed = results.P50
	}
	switch {
	case len(p.Runs) == 0:
		return "not measured"
	case overload(p, metric) != "" && overloadedByNoise(p, metric):
		return "this machine was too disturbed to sustain the rate"
	case overload(p, metric) != "":
		return overload(p, metric)
	case unaudited >= 0 && metric == results.SpanJob:
		return usable[unaudited].AuditFailure
	case metric == results.SpanJob && Queued(p) != "":
		return Queued(p)
	case p.Summary[results.SpanKeyWait] != nil: // this span includes the jobs that gave up, and excludes none
		if p.Summary[results.SpanKeyWait][results.P99].Samples == 0 {
			return fmt.Sprintf("a P99 needs %d jobs on a hot key: raise --duration", results.MinSamples(results.P99))
		}
	case p.Summary[metric][needed].Samples == 0:
		return cmp.Or(invalid, fmt.Sprintf("a %s needs %d samples", needed.Title(), results.MinSamples(needed)))
	case outcomes.Ratio(outcomes.Excluded) > maxExcludedRatio:
		return cmp.Or(invalid, "too many driver stalls")
	}
	return ""
}

// overload returns a message if too many operations failed or the system did not keep up, and "" otherwise. A
// stall in a few rounds does not count as an overload, because its timeouts show in the percentiles, and a cost
// ignores the slowest quarter of the rounds.
func overload(p results.Path, metric results.SpanName) string {
	usable := p.Usable()
	saturated := slices.DeleteFunc(slices.Clone(usable), func(r results.Run) bool { return !fellBehind(r, metric) })
	failed, _ := errorRatios(p, metric)
	switch {
	case failed > MaxErrorRatio:
		return fmt.Sprintf("%s of the operations failed (%s)", units.Percent(failed), CountOutcomes(&p).Kinds())
	case keyOverload(p) != "":
		return keyOverload(p)
	case len(saturated) > trimCount(len(usable)):
		if failovers := saturated[0].Failovers; len(failovers) > 0 {
			return failovers[0]
		}
		return "saturated: " + cmp.Or(FirstReason(saturated, metric, results.Saturated), "the system did not keep up")
	case p.Solo != nil && fellBehind(*p.Solo, metric):
		return "saturated in the solo run: " + FirstReason([]results.Run{*p.Solo}, metric, results.Saturated)
	}
	return ""
}

// overloadedByNoise reports whether only disturbances of the machine make a path look overloaded.
func overloadedByNoise(p results.Path, metric results.SpanName) bool {
	calm := undisturbed(p)
	if p.Solo != nil && p.Solo.Disturbance != "" {
		calm.Solo = nil
	}
	o := CountOutcomes(&p)
	return (p.Disturbed() || calm.Solo != p.Solo) && o.Ratio(o.Errors) <= MaxErrorRatio && overload(calm, metric) == ""
}

// errorRatios returns the shares of a path's operations that did not reach the end of a
// metric: because they failed, and because they were too slow.
func errorRatios(p results.Path, metric results.SpanName) (failed, timedOut float64) {
	var offered float64
	for _, run := range counted(p) {
		errors, timeouts := run.FailedIn(metric)
		failed += float64(errors - timeouts + run.Unreplicated)
		timedOut += float64(timeouts + run.Expired + run.Held)
		offered += float64(run.Offered)
	}
	return failed / max(offered, 1), timedOut / max(offered, 1)
}

// Problems names the paths with an inconclusive metric, and gives the Problem of the first.
// It returns "" if there are none.
func Problems(paths []results.Path) string {
	var names []string
	first := ""
	for _, metric := range results.Metrics {
		for _, p := range paths {
			if p.Control || !p.Measures(metric) || slices.Contains(names, p.Name()) {
				continue
			}
			if problem := Problem(p, metric); problem != "" {
				names = append(names, p.Name())
				first = cmp.Or(first, fmt.Sprintf("the %s of %s: %s", metric, p.Label(), problem))
			}
		}
	}
	if len(names) > 1 {
		return first + "; also inconclusive: " + strings.Join(names[1:], ", ")
	}
	return first
}

// spanOf returns the span to use in place of the given one for this path. SpanAcquire is replaced by SpanKeyWait
// if the path had hot keys, or else by SpanJob if it takes no lock. Other spans are returned unchanged.
func spanOf(p results.Path, span results.SpanName) results.SpanName {
	switch {
	case span != results.SpanAcquire:
	case p.Summary[results.SpanKeyWait] != nil:
		return results.SpanKeyWait
	case p.Lockless():
		return results.SpanJob
	}
	return span
}
