package stats

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"sort"

	"gonum.org/v1/gonum/stat/distuv"
)

// One stall delays many operations, so the slow samples of a run are not independent, and an interval from their
// number would be far too narrow. The rounds are independent. The bootstrap in this file therefore draws whole rounds,
// with replacement, and computes the pooled percentile again for each such resample.

// resamples is high because each end of an interval rests on about a two-hundredth of them.
const resamples = 10_000

// A Bucket counts the samples that a histogram cannot tell from NS nanoseconds.
type Bucket struct{ NS, Count int64 }

// Tail holds the samples of some rounds for computing high percentiles of their resamples.
type Tail struct {
	buckets []roundBucket // the slowest first
	samples []int64       // how many each round has
}

type roundBucket struct {
	Bucket
	round int // an index into samples
}

// NewTail returns the tail of the given rounds, each of which is a list of buckets in any order.
func NewTail(rounds [][]Bucket) Tail {
	t := Tail{samples: make([]int64, len(rounds))}
	for i, buckets := range rounds {
		for _, b := range buckets {
			t.buckets = append(t.buckets, roundBucket{b, i})
			t.samples[i] += b.Count
		}
	}
	slices.SortFunc(t.buckets, func(a, b roundBucket) int { return cmp.Compare(b.NS, a.NS) })
	return t
}

// once returns the weights with which each round counts once.
func (t Tail) once() []int64 { return slices.Repeat([]int64{1}, len(t.samples)) }

// count returns the number of samples if each round counts as often as its weight says.
func (t Tail) count(weights []int64) (total int64) {
	for round, weight := range weights {
		total += weight * t.samples[round]
	}
	return total
}

// Quantile returns the pooled quantile q if each round counts as often as its weight says, or 0 without samples.
func (t Tail) Quantile(q float64, weights []int64) int64 {
	total := t.count(weights)
	slower := total - max(1, Nearest(q*float64(total))) // the rank that HdrHistogram uses
	for _, b := range t.buckets {
		if slower -= weights[b.round] * b.Count; slower < 0 && total > 0 {
			return b.NS
		}
	}
	return 0
}

// Pooled returns the quantile q of all rounds, or 0 without samples.
func (t Tail) Pooled(q float64) int64 { return t.Quantile(q, t.once()) }

// Count returns the number of samples.
func (t Tail) Count() int64 { return t.count(t.once()) }

// Interval returns the 95 % confidence interval of the pooled quantile q, or nil if there are too few rounds.
//
// A few rounds can resemble each other by chance. So the interval is at least as wide as it would be for independent
// samples, of which a binomial number lies below the true percentile (Hahn and Meeker, "Statistical Intervals", 1991).
func (t Tail) Interval(q float64) *Interval {
	if len(t.samples) < MinRounds {
		return nil
	}
	n := t.Count()
	below := func(probability float64) float64 {
		binomial := distuv.Binomial{N: float64(n), P: q}
		return float64(sort.Search(int(n), func(k int) bool { return binomial.CDF(float64(k)) >= probability }))
	}
	low, high := below(TailProbability)/float64(n), (below(1-TailProbability)+1)/float64(n)
	return Bootstrap(len(t.samples), func(weights []int64) int64 { return t.Quantile(q, weights) }).
		Including(t.Quantile(low, t.once())).Including(t.Quantile(min(high, 1), t.once()))
}

// BurstBound returns an upper confidence bound of the pooled quantile q that allows for slow samples that come in
// bursts, or 0 if they do not. It needs at least two rounds.
//
// A run that has met few bursts by chance also varies little, which makes a bootstrap too sure of it. This is a score
// test of the number of slower samples instead, whose variance is multiplied by the design effect of the rounds (Rao
// and Scott, "A Simple Method for the Analysis of Clustered Binary Data", 1992).
func (t Tail) BurstBound(q float64) int64 {
	n, rounds := float64(t.Count()), float64(len(t.samples))
	critical := distuv.StudentsT{Sigma: 1, Nu: rounds - 1}.Quantile(1 - TailProbability)
	slower, total := make([]float64, len(t.samples)), 0.0
	for i, b := range t.buckets {
		slower[b.round] += float64(b.Count)
		if total += float64(b.Count); total > n*(1-q) {
			break
		}
		if total == 0 || i+1 < len(t.buckets) && t.buckets[i+1].NS == b.NS {
			continue
		}
		var variance float64
		for round, count := range slower {
			variance += math.Pow(count-total*float64(t.samples[round])/n, 2) * rounds / (rounds - 1)
		}
		const bursty = 1.5 // a single slow sample has an effect of about 1
		effect := variance / (total * (1 - total/n))
		if effect > bursty && n*(1-q)-total < critical*math.Sqrt(effect*n*q*(1-q)) {
			return b.NS
		}
	}
	return 0
}

// Bootstrap returns the 95 % confidence interval of a statistic of n rounds, where n is at least 2. The statistic gets
// how often each round occurs in a resample. The result is the same in every call.
//
// With few rounds, the plain percentile interval is too narrow: with eight, it misses about one time in ten. This is
// the expanded percentile interval of Hesterberg, "What Teachers Should Know About the Bootstrap" (2015).
func Bootstrap(n int, statistic func(weights []int64) int64) Interval {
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
	t := distuv.StudentsT{Sigma: 1, Nu: float64(n - 1)}.Quantile(TailProbability)
	outside := int(resamples * distuv.UnitNormal.CDF(t*math.Sqrt(float64(n)/float64(n-1))))
	return Interval{LowNS: values[outside], HighNS: values[resamples-1-outside]}
}
