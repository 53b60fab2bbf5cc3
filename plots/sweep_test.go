package plots

import (
	"bytes"
	"testing"

	"lockcost/plots/latencytext"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

func TestRatePanel_InconclusiveSteps(t *testing.T) {
	step := func(rate float64, outcome latency.SLOOutcome, bottleneck latency.Bottleneck) latency.Step {
		check := latency.SLOCheck{RatePerS: rate, Outcome: outcome}
		return latency.Step{SLOCheck: check, LatencyNS: 2e6, Bottleneck: bottleneck}
	}
	for _, c := range []struct {
		last   latency.Step
		points int
	}{
		{step(8000, latency.SLOInconclusive, latency.BottleneckMachine), 1},
		{step(8000, latency.SLOMissed, latency.BottleneckLockCPU), 3},
	} {
		r := resultstest.Sweep()
		r.Capacity = []latency.Capacity{{
			SweptPath: r.Plan.Sweep.Paths[0],
			Lock:      latency.Ladder{step(3000, latency.SLOMet, ""), step(6300, latency.SLOInconclusive, ""), c.last},
		}}
		line := newSweepPlotter(latencytext.Sweep{Record: r}).ratePanel(latency.SeriesLock).Lines[0]
		if len(line.Points) != c.points {
			t.Errorf("with %s as the last bottleneck: got %+v, want %d points", c.last.Bottleneck, line.Points, c.points)
		}
	}
}

func TestRateSVG_ExplainsOnlyItsSymbols(t *testing.T) {
	for _, outcome := range []latency.SLOOutcome{latency.SLOMet, latency.SLOInconclusive, latency.SLOMissed} {
		r := resultstest.Sweep()
		step := latency.Step{SLOCheck: latency.SLOCheck{RatePerS: 1000, Outcome: outcome}, LatencyNS: 2e6}
		r.Capacity = []latency.Capacity{{SweptPath: r.Plan.Sweep.Paths[0], Lock: latency.Ladder{step}}}
		svg, err := RateSVG(latencytext.Sweep{Record: r})
		cross, ring := bytes.Contains(svg, []byte("cross ")), bytes.Contains(svg, []byte(" ring "))
		if err != nil || cross != (outcome == latency.SLOMissed) || ring != (outcome == latency.SLOInconclusive) {
			t.Errorf("with a step that is %s: got %v, and a cross explained: %t, a ring: %t", outcome, err, cross, ring)
		}
	}
}
