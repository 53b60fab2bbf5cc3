package plots

import (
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
