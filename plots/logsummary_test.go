package plots

import (
	"slices"
	"testing"
	"time"

	"lockcost/plots/internal/chart"
	"lockcost/results"
	"lockcost/results/hlog"
)

func TestSummarizeLog_TimeSeries(t *testing.T) {
	runs := []results.Run{{Round: 0, StartedAt: time.Unix(100, 0)}, {Round: 2, StartedAt: time.Unix(110, 0)}}
	var intervals []hlog.Interval
	for round := range 3 { // round 1 is not usable
		for second := range int64(2) { // one second has too few samples for a P99
			samples := hlog.SamplesOf(slices.Repeat([]int64{int64(round+1) * 1e6}, 200)...)
			intervals = append(intervals, hlog.Interval{Round: round, Span: results.SpanAcquire, StartNS: second * 1e9,
				LengthNS: 1e9, Samples: samples})
		}
	}
	intervals = append(intervals, hlog.Interval{Round: 2, Span: results.SpanFailed, LengthNS: 1e9,
		Samples: hlog.SamplesOf(1, 1)})
	c := summarizeLog(intervals, runs)
	if want := []chart.Point{{X: 1, Y: 1e6}, {X: 11, Y: 3e6}}; !slices.Equal(c.p99, want) {
		t.Errorf("P99 = %v, want %v", c.p99, want)
	}
	if want := []chart.Point{{X: 10}, {X: 11, Y: 2}}; !slices.Equal(c.failed, want) {
		t.Errorf("failed = %v, want %v", c.failed, want)
	}
}

func TestHighestQuantile(t *testing.T) {
	for _, p := range results.Percentiles {
		if n := results.MinSamples(p); highestQuantile(n) < p.Quantile() || highestQuantile(n-1) >= p.Quantile() {
			t.Errorf("%d samples reach quantile %v, want just %s", n, highestQuantile(n), p)
		}
	}
}
