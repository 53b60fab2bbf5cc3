package analysis

import (
	"cmp"
	"slices"

	"lockcost/results"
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

func sameSearch(a, b results.Path) bool { return a.Effect == b.Effect && a.Label() == b.Label() }

func limit(c *results.Capacity, p results.Path, slo results.SLO) results.Limit {
	l := results.Limit{Path: p.Path, Options: p.Options, Effect: p.Effect, Network: p.Network, SLO: slo,
		Steps: Steps(c, p, slo)}
	low, high := Bracket(l.Steps)
	lowConfirmed := AtMinRate(l.Steps, c.Search)
	if low >= 0 {
		l.LowPerS = new(l.Steps[low].RatePerS)
		lowConfirmed = l.Steps[low].Runs >= c.Search.Rounds && l.Steps[low].Outcome == results.SLOMet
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
	down := func(s results.Step) bool {
		return s.Bottleneck == results.BottleneckErrors || s.Bottleneck == results.BottleneckReplica
	}
	return steps[0].RatePerS <= s.MinPerS || len(steps) > 1 && down(steps[0]) && down(steps[1])
}

// Bracket returns the index of the last step up to which all passed, or -1, and that
// of the first failed step, or len(steps). The steps must be ordered by rate.
func Bracket(steps []results.Step) (low, high int) {
	for high < len(steps) && steps[high].Passed() {
		high++
	}
	low = high - 1
	for high < len(steps) && !steps[high].Failed() {
		high++
	}
	return low, high
}

// Steps evaluates the SLO at each rate measured for p, in ascending order.
func Steps(c *results.Capacity, p results.Path, slo results.SLO) (steps []results.Step) {
	for _, point := range c.Points {
		if sameSearch(point.Path, p) {
			steps = append(steps, step(point, slo, c.Search.Rounds))
		}
	}
	slices.SortFunc(steps, func(a, b results.Step) int { return cmp.Compare(a.RatePerS, b.RatePerS) })
	return steps
}

// step checks a point that is to have the given number of rounds.
func step(point results.Point, slo results.SLO, rounds int) results.Step {
	s := results.Step{Probes: len(point.Probes), Runs: len(point.Runs)}
	p := point.Path
	p.Discarded = nil // those are probes as well as long runs
	if len(p.Runs) > 0 {
		s.SLOCheck = CheckSLO(p, slo)
	}
	// A single stall can fail a short probe, so one probe that passes is enough.
	for i := 0; s.Runs == 0 && i < s.Probes && !s.Passed(); i++ {
		p.Runs = point.Probes[i : i+1]
		s.SLOCheck = CheckSLO(p, slo)
	}
	// The acquire can be fast at a rate that the rest of the job does not sustain.
	overloaded := overload(p, results.SpanJob)
	switch {
	case overloaded != nil:
		s.Bottleneck = overloaded.Bottleneck
	case s.Doubt == results.DoubtNoise:
		s.Bottleneck = results.BottleneckNoise
	case s.Doubt == results.DoubtDriver, s.Doubt == results.DoubtRounds && s.Runs >= 2*rounds: // most are invalid
		s.Bottleneck = results.BottleneckDriver
	case s.Outcome == results.SLOMissed, s.Doubt == results.DoubtSamples:
		s.Bottleneck = bottleneck(slices.MaxFunc(p.Runs, func(a, b results.Run) int {
			return cmp.Compare(a.Spans[s.Span].MeanNS, b.Spans[s.Span].MeanNS)
		}), results.SpanJob)
	}
	// A driver at its own limit may have sent too little load to saturate the servers in every run.
	for _, run := range p.Runs {
		if cpu, found := busyCPU(run); found && s.Bottleneck == results.BottleneckDriver {
			s.Bottleneck = cpu
		}
	}
	return s
}
