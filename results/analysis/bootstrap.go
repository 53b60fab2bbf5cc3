package analysis

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"

	"gonum.org/v1/gonum/stat/distuv"

	"lockcost/results"
	"lockcost/results/hlog"
)

// One stall delays many operations, so the slow samples of a run are not independent, and an interval from their
// number would be far too narrow. The rounds are independent. The bootstrap in this file therefore draws whole rounds,
// with replacement, and computes the pooled percentile again for each such resample.

// resamples is high because each end of an interval rests on about a two-hundredth of them.
const resamples = 10_000

// tail holds the samples of some rounds for computing high percentiles of their resamples.
type tail struct {
	buckets []roundBucket // the slowest first
	samples []int64       // how many each round has
}

type roundBucket struct {
	hlog.Bucket
	round int // an index into samples
}

// tailsOf returns the samples of a span as they were observed, and with the stalls of the driver subtracted. Those
// are the most and the least that they can have been. An acquire whose WAIT has timed out has no sample, but it was
// among the slowest, so the former include it.
func tailsOf(runs []results.Run, span results.SpanName) (observed, adjusted tail, err error) {
	for _, run := range runs {
		all, short, err := hlog.Buckets(run, span)
		if err != nil {
			return tail{}, tail{}, err
		}
		all = append(all, hlog.Bucket{NS: run.Spans[results.SpanRefused].MaxNS, Count: run.Unreplicated})
		observed.addRound(all)
		adjusted.addRound(short)
	}
	for _, t := range []tail{observed, adjusted} {
		slices.SortFunc(t.buckets, func(a, b roundBucket) int { return cmp.Compare(b.NS, a.NS) })
	}
	return observed, adjusted, nil
}

func (t *tail) addRound(buckets []hlog.Bucket) {
	var samples int64
	for _, b := range buckets {
		t.buckets = append(t.buckets, roundBucket{b, len(t.samples)})
		samples += b.Count
	}
	t.samples = append(t.samples, samples)
}

// percentile returns the pooled percentile if each round counts as often as its weight says, or 0 without samples.
func (t tail) percentile(at results.Percentile, weights []int64) int64 {
	var total int64
	for round, weight := range weights {
		total += weight * t.samples[round]
	}
	slower := total - round(at.Quantile()*float64(total)) // the rank that HdrHistogram uses
	for _, b := range t.buckets {
		if slower -= weights[b.round] * b.Count; slower < 0 {
			return b.NS
		}
	}
	return 0
}

// bootstrap returns the 95 % confidence interval of a statistic of n rounds, where n is at least 2. The statistic gets
// how often each round occurs in a resample. The result is the same in every call.
//
// With few rounds, the plain percentile interval is too narrow: with eight, it misses about one time in ten. This is
// the expanded percentile interval of Hesterberg, "What Teachers Should Know About the Bootstrap" (2015).
func bootstrap(n int, statistic func(weights []int64) int64) results.Interval {
	random := rand.New(rand.NewPCG(1, uint64(n)))
	values, weights := make([]int64, resamples), make([]int64, n)
	for i := range values {
		clear(weights)
		for range n {
			weights[random.IntN(n)]++
		}
		values[i] = statistic(weights)
	}
	slices.Sort(values)
	t := distuv.StudentsT{Sigma: 1, Nu: float64(n - 1)}.Quantile(results.TailProbability)
	outside := int(resamples * distuv.UnitNormal.CDF(t*math.Sqrt(float64(n)/float64(n-1))))
	return results.Interval{LowNS: values[outside], HighNS: values[resamples-1-outside]}
}
