package plots

import (
	"math"
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/hlog"
)

// answered are the intervals of a run that was granted the lock 1000 times in each
// of the given seconds, each time after ns, and logged nothing in the others.
func answered(run int, ns int64, seconds ...int64) (all []hlog.Interval) {
	for _, second := range seconds {
		samples := hlog.SamplesOf(slices.Repeat([]int64{ns}, 1000)...)
		all = append(all, hlog.Interval{Run: run, Span: results.SpanAcquire, StartNS: second * 1e9, LengthNS: 1e9, Samples: samples})
	}
	return all
}

func TestSecondsWithoutAnAnswerCount(t *testing.T) {
	longer := answered(0, 1e5, 0, 1, 2, 3)
	longer[3].LengthNS = 1_250_000_000 // the last operations came in late
	whole, other := results.Run{Index: 0, Offered: 4000}, results.Run{Index: 1, Offered: 4000}
	cut := results.Run{Index: 1, Offered: 2500, Interrupted: true}
	for name, c := range map[string]struct {
		runs      []results.Run
		intervals []hlog.Interval
		want      []float64
	}{
		"one of two runs stands still": {
			[]results.Run{whole, other}, append(answered(0, 1e5, 0, 1, 2, 3), answered(1, 1e5, 0, 3)...), []float64{1000, 500, 500, 1000}},
		"the only run stands still":                    {[]results.Run{whole}, answered(0, 1e5, 0, 3), []float64{1000, 0, 0, 1000}},
		"the last seconds are dead":                    {[]results.Run{whole}, answered(0, 1e5, 0, 1), []float64{1000, 1000, 0, 0}},
		"the last interval is longer":                  {[]results.Run{whole}, longer, []float64{1000, 1000, 1000, 800}},
		"a run that was cut short has no more seconds": {[]results.Run{cut}, answered(1, 1e5, 0), []float64{1000, 0, 0}},
		"a run that is not in the log is not known":    {[]results.Run{whole, other}, answered(0, 1e5, 0, 1, 2, 3), []float64{1000, 1000, 1000, 1000}},
	} {
		got := condense(c.intervals, c.runs, results.Plan{RatePerS: 1000, DurationNS: 4e9})
		var rates []float64
		for _, s := range got.seconds {
			rates = append(rates, s.answeredS)
			if (s.answeredS == 0) != math.IsNaN(s.p99NS) {
				t.Errorf("%s: P99 is %v at %v/s", name, s.p99NS, s.answeredS)
			}
		}
		if !slices.Equal(rates, c.want) {
			t.Errorf("%s: %v operations per second, want %v", name, rates, c.want)
		}
	}
}

func TestPercentilesAreOfMergedHistograms(t *testing.T) {
	// One run at 100 µs and one at 900 µs: their merged P99 is 900 µs, which no
	// average of the two is.
	got := condense(append(answered(0, 100e3, 0), answered(1, 900e3, 0)...), nil, results.Plan{DurationNS: 1e9})
	if len(got.seconds) != 1 {
		t.Fatalf("%d seconds", len(got.seconds))
	}
	curve := got.curves[results.SpanAcquire]
	for _, ns := range []float64{got.seconds[0].p99NS, curve[len(curve)-1].Y} {
		if math.Abs(ns-900e3) > 2e3 {
			t.Errorf("the slowest percentile is %v ns, want 900 µs", ns)
		}
	}
}

func TestCurveEndsWhereItsSamplesDo(t *testing.T) {
	for _, p := range []results.Percentile{results.P50, results.P90, results.P99, results.P999} {
		n := results.SamplesFor(p)
		if highestQuantile(n) < p.Quantile() || highestQuantile(n-1) >= p.Quantile() {
			t.Errorf("%d samples reach %v, and one less %v; the limit is at %v", n, highestQuantile(n), highestQuantile(n-1), p.Quantile())
		}
	}
}

func TestMeansAreWeighed(t *testing.T) {
	run := func(count, acquire, release, held int64) results.Run {
		return results.Run{Spans: map[results.SpanName]results.Span{
			results.SpanAcquire: {Count: count, MeanNS: acquire},
			results.SpanRelease: {Count: count, MeanNS: release},
			results.SpanJob:     {Count: count, MeanNS: acquire + release + held},
		}}
	}
	for _, c := range []struct {
		runs []results.Run
		want []float64
	}{
		{[]results.Run{run(300, 100, 50, 0), run(100, 500, 50, 0)}, []float64{200, 0, 50, 0}},
		{[]results.Run{run(10, 100, 100, 1000)}, []float64{100, 0, 100, 1000}},
	} {
		if got := stageMeans(series{runs: c.runs}); !slices.Equal(got, c.want) {
			t.Errorf("means %v, want %v", got, c.want)
		}
	}
}
