package analysis

import (
	"cmp"
	"fmt"
	"slices"

	"lockcost/results"
	"lockcost/results/units"
)

// SummarizeSweep computes the limits of a sweep. It is idempotent.
func SummarizeSweep(c *results.Capacity) {
	c.Limits = []results.Limit{}
	for i, p := range c.Points {
		if slices.ContainsFunc(c.Points[:i], func(o results.Point) bool { return sameSearch(o.Path, p.Path) }) {
			continue
		}
		for _, slo := range c.Search.SLOs {
			if Applies(slo, p.Path) {
				c.Limits = append(c.Limits, limit(c, p.Path, slo))
			}
		}
	}
}

// Applies reports whether an SLO applies to a path. A job SLO does not apply to the lock
// alone.
func Applies(slo results.SLO, p results.Path) bool { return p.Measures(spanOf(p, slo.Span)) }

func sameSearch(a, b results.Path) bool { return a.Effect == b.Effect && a.Label() == b.Label() }

func limit(c *results.Capacity, p results.Path, slo results.SLO) results.Limit {
	l := results.Limit{Path: p.Path, Options: p.Options, Effect: p.Effect, Network: p.Network, SLO: slo,
		Steps: Steps(c, p, slo)}
	low, high := Bracket(l.Steps)
	lowConfirmed := AtMinRate(l.Steps, c.Search)
	if low >= 0 {
		l.LowPerS = new(l.Steps[low].RatePerS)
		lowConfirmed = l.Steps[low].Runs >= c.Search.Rounds
	}
	highConfirmed := l.Steps[len(l.Steps)-1].RatePerS >= c.Search.MaxPerS
	if high < len(l.Steps) {
		l.HighPerS = new(l.Steps[high].RatePerS)
		l.Bottleneck = l.Steps[high].Bottleneck
		highConfirmed = l.Steps[high].Runs >= c.Search.Rounds
	}
	l.Confirmed = lowConfirmed && highConfirmed
	return l
}

// AtMinRate reports whether there is no point in trying a lower rate: the minimum is reached,
// or the two lowest rates both failed with errors, as they do while a server is down.
func AtMinRate(steps []results.Step, s results.Search) bool {
	return steps[0].RatePerS <= s.MinPerS ||
		len(steps) > 1 && steps[0].Bottleneck == results.BottleneckErrors && steps[1].Bottleneck == results.BottleneckErrors
}

// Bracket returns the index of the last step up to which all passed, or -1, and that
// of the first failed step, or len(steps). The steps must be ordered by rate.
func Bracket(steps []results.Step) (low, high int) {
	for high < len(steps) && steps[high].Outcome == results.StepPassed {
		high++
	}
	low = high - 1
	for high < len(steps) && steps[high].Outcome != results.StepFailed {
		high++
	}
	return low, high
}

// Steps evaluates the SLO at each rate measured for p, in ascending order.
func Steps(c *results.Capacity, p results.Path, slo results.SLO) (steps []results.Step) {
	slo.Span = spanOf(p, slo.Span)
	for _, point := range c.Points {
		if sameSearch(point.Path, p) {
			steps = append(steps, step(point, slo, len(c.Environment.Placement.ServerCPUs)))
		}
	}
	slices.SortFunc(steps, func(a, b results.Step) int { return cmp.Compare(a.RatePerS, b.RatePerS) })
	return steps
}

func step(p results.Point, slo results.SLO, serverCPUs int) results.Step {
	s := results.Step{RatePerS: p.RatePerS, Probes: len(p.Probes), Runs: len(p.Runs)}
	runs := p.Runs
	if len(runs) == 0 {
		runs = p.Probes
		// A single stall can fail a short probe, so one probe that passes is enough.
		if i := slices.IndexFunc(runs, func(r results.Run) bool { return violation(r, slo) == "" }); i >= 0 {
			runs = runs[i : i+1]
		}
	}
	failed := 0
	for _, run := range runs {
		if ns, ok := sloValue(run, slo); ok && (s.ValueNS == nil || ns > *s.ValueNS) {
			s.ValueNS = &ns
		}
		if reason := violation(run, slo); reason != "" {
			failed++
			// Keep a CPU bottleneck that an earlier run has shown. In this run an overloaded driver may have sent
			// the servers too little load to show it.
			if s.Bottleneck != results.BottleneckLockCPU && s.Bottleneck != results.BottleneckLedgerCPU {
				s.Reason = reason
				s.Bottleneck = bottleneck(run, p.RatePerS, serverCPUs)
				ns, ok := run.Spans[slo.Span].At(slo.Percentile)
				if s.Bottleneck == results.BottleneckLatency && ok && ns <= slo.LimitNS && run.Verdict == results.Valid {
					s.Bottleneck = results.BottleneckDriver // only the excluded samples miss the SLO
				}
			}
		}
	}
	if failed > 0 && !slices.ContainsFunc(runs, func(r results.Run) bool {
		return violation(r, slo) != "" && (r.Disturbance == "" || unexplained(r))
	}) {
		s.Reason, s.Bottleneck = "this machine was disturbed", results.BottleneckNoise
	}
	switch failed {
	case len(runs):
		s.Outcome = results.StepFailed
	case 0:
		s.Outcome = results.StepPassed
	default:
		s.Outcome = results.StepMixed
	}
	return s
}

// maxSLOExcludedRatio is the largest share of a run's operations that may be excluded because of driver stalls if
// the run is to pass. When the driver is at its limit, the excluded operations are those of the slowest periods,
// so the latency would look better than it is.
const maxSLOExcludedRatio = 0.1

// sloValue returns the percentile that an SLO limits. If samples were excluded after driver stalls, it
// includes them again, so that excluding samples cannot make a run meet the SLO.
func sloValue(run results.Run, slo results.SLO) (ns int64, ok bool) {
	if run.Driver.Excluded > 0 {
		slo.Span = slo.Span.Intended()
	}
	return run.Spans[slo.Span].At(slo.Percentile)
}

// violation describes how a run misses the SLO, or returns "".
func violation(run results.Run, slo results.SLO) string {
	ns, ok := sloValue(run, slo)
	switch {
	case run.Verdict != results.Valid:
		return cmp.Or(FirstReason([]results.Run{run}, results.SpanJob, run.Verdict), string(run.Verdict))
	case !ok:
		return fmt.Sprintf("too few samples for the %s %s", slo.Span, slo.Percentile.Title())
	case ns > slo.LimitNS:
		return fmt.Sprintf("%s %s was %s", slo.Span, slo.Percentile.Title(), units.Duration(ns))
	case driverStalled(run):
		return fmt.Sprintf("too many driver stalls: %d of %d operations were excluded", run.Driver.Excluded, run.Offered)
	}
	return ""
}

func driverStalled(run results.Run) bool {
	return float64(run.Driver.Excluded) > maxSLOExcludedRatio*float64(run.Offered)
}

// saturatedCPU is the utilization from which a CPU counts as the bottleneck.
const saturatedCPU = 0.85

// bottleneck names the likely cause of a failed run. serverCPUs is the number of CPUs
// that all servers shared, or 0 if it is unknown.
func bottleneck(run results.Run, ratePerS float64, serverCPUs int) results.Bottleneck {
	var lock, primary, ledger float64 // in cores
	for name, ns := range run.CPUNS {
		switch cores := ns * ratePerS / 1e9; results.RoleOf(name) {
		case results.RoleLedger:
			ledger = cores
		case results.RolePrimary:
			primary = max(primary, cores) // the busiest shard
			lock += cores
		default:
			lock += cores
		}
	}
	serversBusy := serverCPUs > 0 && lock+ledger >= saturatedCPU*float64(serverCPUs)
	mean := func(span results.SpanName) int64 { return run.Spans[span].MeanNS }
	switch {
	case run.Verdict == results.Failing:
		return results.BottleneckErrors
	case serversBusy && ledger > lock:
		return results.BottleneckLedgerCPU
	case serversBusy || primary >= saturatedCPU: // Redis runs commands on one thread
		return results.BottleneckLockCPU
	case run.Verdict == results.Invalid || driverStalled(run) || run.Driver.CPUBusyRatio >= saturatedCPU:
		return results.BottleneckDriver
	case run.Verdict == results.Saturated && mean(results.SpanEffect) > mean(results.SpanAcquireService):
		return results.BottleneckLedger
	case run.Verdict == results.Saturated && run.Driver.PoolWaitNS > 0:
		return results.BottleneckPool
	}
	return results.BottleneckLatency
}

// SweepProblems lists the inconclusive results of a summarized sweep.
func SweepProblems(c *results.Capacity) (problems []string) {
	for _, l := range c.Limits {
		name := fmt.Sprintf("%s, %s", l.Label(), l.Effect.Title())
		switch {
		case !l.Confirmed:
			problems = append(problems, name+": the range is not confirmed")
		case l.Bottleneck == results.BottleneckNoise:
			problems = append(problems, fmt.Sprintf("%s: %s/s failed only while this machine was disturbed",
				name, units.Rate(*l.HighPerS)))
		case l.LowPerS == nil:
			problems = append(problems, fmt.Sprintf("%s: no rate met %s: %s", name, l.SLO.Title(), l.Steps[0].Reason))
		}
	}
	return problems
}
