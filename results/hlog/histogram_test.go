package hlog

import (
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/results"
)

func histogramOf(samples map[int64]int) *Histogram {
	h := NewHistogram()
	for ns, times := range samples {
		for range times {
			h.Record(ns)
		}
	}
	return h
}

func samplesOf(ns ...int64) *Samples {
	s := newSamples()
	s.record(ns)
	return s
}

// near reports whether got is within the histogram's precision of want.
func near(got, want int64) bool {
	return math.Abs(float64(got-want)) <= float64(want)/1000
}

func TestHistogram_MergedPercentiles(t *testing.T) {
	const fast, slow = 10_000_000, 2_000_000_000 // 10 ms, 2 s
	merged := NewHistogram()
	var sum int64
	for run := range 10 { // 1000 samples in all, 11 of them slow, all in the last run
		ns := slices.Repeat([]int64{fast}, 100)
		if run == 9 {
			copy(ns, slices.Repeat([]int64{slow}, 11))
		}
		one := NewHistogram()
		one.Add(samplesOf(ns...))
		sum += one.Quantile(0.99)
		merged.Add(samplesOf(ns...))
	}
	got, ok := merged.At(results.P99)
	if !ok || !near(got, slow) {
		t.Errorf("P99 = %d, %v; rank 990 of 1000 is the first slow one, 2 s", got, ok)
	}
	if near(sum/10, got) {
		t.Fatal("test data do not distinguish merging from averaging")
	}
	exactly := histogramOf(map[int64]int{fast: 990, slow: 10})
	if got, _ := exactly.At(results.P99); got != fast && !near(got, fast) {
		t.Errorf("P99 = %d with 10 slow of 1000; rank 990 is still 10 ms", got)
	}
}

func TestHistogram_MinSamples(t *testing.T) {
	want := map[results.Percentile]int64{results.P50: 6, results.P90: 36, results.P99: 368, results.P999: 3688}
	for p, n := range want {
		if got := results.MinSamples(p); got != n {
			t.Errorf("SamplesFor(%s) = %d, want %d", p, got, n)
		}
		h := histogramOf(map[int64]int{1000: int(n) - 1})
		if _, ok := h.At(p); ok {
			t.Errorf("got a %s from %d samples, want none", p, n-1)
		}
		h.Record(1000)
		if _, ok := h.At(p); !ok {
			t.Errorf("got no %s from %d samples, want one", p, n)
		}
	}
	if _, ok := histogramOf(map[int64]int{1: 10}).At("p95"); ok {
		t.Error("At(p95) succeeded, want unsupported")
	}
}

func TestHistogram_SpanOmitsUndersampledPercentiles(t *testing.T) {
	span := histogramOf(map[int64]int{1_000_000: 200}).Span()
	text, err := json.Marshal(span)
	if err != nil {
		t.Fatal(err)
	}
	var got map[string]any
	if err := json.Unmarshal(text, &got); err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(got, func(key string, _ any) bool { return !strings.HasPrefix(key, "p") })
	want := map[string]any{"p50_ns": 1e6, "p90_ns": 1e6, "p99_ns": nil, "p99_9_ns": nil}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("percentiles in JSON (-want +got):\n%s", diff)
	}
}

func TestHistogram_ExactMinMax(t *testing.T) {
	h := histogramOf(map[int64]int{1_234_567: 1, 7_654_321: 1})
	if h.min != 1_234_567 || h.max != 7_654_321 || h.Mean() != 4_444_444 {
		t.Errorf("got min %d, max %d, mean %v; want exact values", h.min, h.max, h.Mean())
	}
	if h.Quantile(0) != h.min || h.Quantile(1) != h.max {
		t.Errorf("quantiles 0 and 1 are %d and %d, want min and max", h.Quantile(0), h.Quantile(1))
	}
	if got := histogramOf(map[int64]int{0: 3}); got.Count() != 3 || got.max != 0 || got.Overflow() != 0 {
		t.Error("zero samples were not recorded")
	}
}

func TestHistogram_Overflow(t *testing.T) {
	h := histogramOf(map[int64]int{-1: 2, math.MaxInt64: 3, 1000: 4})
	if h.Count() != 4 || h.Overflow() != 5 || h.max != 1000 || h.min != 1000 {
		t.Errorf("got count %d, overflow %d, min %d, max %d; want 4, 5, 1000, 1000",
			h.Count(), h.Overflow(), h.min, h.max)
	}
}

func TestHistogram_AddMinMax(t *testing.T) {
	a := histogramOf(map[int64]int{1500: 1})
	a.Add(samplesOf(1000, 2000))
	if a.min != 1000 || a.max != 2000 || a.Mean() != 1500 {
		t.Errorf("got min %d, max %d, mean %v; want 1000, 2000, 1500", a.min, a.max, a.Mean())
	}
	a.Add(samplesOf())
	if a.min != 1000 {
		t.Error("adding no samples changed the minimum")
	}
}
