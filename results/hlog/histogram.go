// Package hlog provides HDR latency histograms and reads and writes their interval logs.
package hlog

import (
	"fmt"
	"math/bits"
	"slices"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// The range and precision of every histogram. A value is exact to one part in a
// thousand, which is far less than the difference between runs.
const (
	histogramLowestNS  = 1
	histogramHighestNS = 3_600_000_000_000 // one hour
	histogramDigits    = 3
	histogramBits      = 11 // the significant bits that HdrHistogram keeps for that many digits
)

// Samples holds the samples of an interval. It needs only a few kilobytes, while a Histogram needs 270 KB, but
// adding a sample takes longer.
type Samples struct {
	packed *hdrhistogram.PackedHistogram
	maxNS  int64 // the exact maximum
}

func newSamples() *Samples {
	return &Samples{packed: hdrhistogram.NewPacked(histogramLowestNS, histogramHighestNS, histogramDigits)}
}

// record records latencies in nanoseconds, dropping those out of range.
func (s *Samples) record(ns []int64) {
	for _, v := range ns {
		if s.packed.RecordValue(v) == nil {
			s.maxNS = max(s.maxNS, v)
		}
	}
}

// Merge adds the samples of o.
func (s *Samples) Merge(o *Samples) {
	s.packed.Merge(o.packed)
	s.maxNS = max(s.maxNS, o.maxNS)
}

// Histogram is a distribution of nanoseconds from 0 to one hour, with three
// significant digits. It also has the exact minimum, maximum and sum, because an
// HDR histogram only knows the edge of the bucket.
//
// Out-of-range samples count only in Overflow, which invalidates the run.
//
// The zero value is an empty histogram. A Histogram takes about 270 KB after the first
// sample and is not safe for concurrent use.
type Histogram struct {
	hdr      *hdrhistogram.Histogram
	min, max int64
	sum      float64 // exact up to 2^53 ns, 104 days of waiting
	overflow int64
}

// NewHistogram returns an empty histogram.
func NewHistogram() *Histogram { return &Histogram{} }

// include prepares h for samples between lowest and highest, which add up to sum.
func (h *Histogram) include(lowest, highest int64, sum float64) {
	if h.hdr == nil {
		h.hdr = hdrhistogram.New(histogramLowestNS, histogramHighestNS, histogramDigits)
		h.min = lowest
	}
	h.min, h.max = min(h.min, lowest), max(h.max, highest)
	h.sum += sum
}

// Record adds one sample of ns nanoseconds.
func (h *Histogram) Record(ns int64) {
	if ns < 0 || ns > histogramHighestNS {
		h.overflow++
		return
	}
	h.include(ns, ns, float64(ns))
	_ = h.hdr.RecordValue(ns) // it is in range
}

// Add adds the samples of an interval. Their minimum and sum are only as exact as the buckets.
// To get a percentile of several intervals, add them first: the average of their percentiles is wrong.
func (h *Histogram) Add(s *Samples) {
	if n := s.packed.TotalCount(); n > 0 {
		h.include(s.packed.Min(), s.maxNS, s.packed.Mean()*float64(n))
		h.overflow += s.packed.MergeInto(h.hdr)
	}
}

// Count is the number of samples inside the range.
func (h *Histogram) Count() int64 {
	if h.hdr == nil {
		return 0
	}
	return h.hdr.TotalCount()
}

// Overflow is the number of samples outside the range.
func (h *Histogram) Overflow() int64 { return h.overflow }

// Mean is the mean in nanoseconds, or 0 without samples.
func (h *Histogram) Mean() float64 {
	if h.Count() == 0 {
		return 0
	}
	return h.sum / float64(h.Count())
}

// Quantile returns quantile q (0 to 1) in nanoseconds: the upper edge of its bucket,
// clamped to the exact minimum and maximum, or 0 without samples. Unlike At, it does not
// require a minimum sample count.
func (h *Histogram) Quantile(q float64) int64 {
	if h.Count() == 0 {
		return 0
	}
	percent := min(max(q, 0), 1) * 100 // the library counts from 0 to 100
	return min(max(h.hdr.ValueAtQuantile(percent), h.min), h.max)
}

// At returns percentile p in nanoseconds. ok is false if there are fewer samples
// than MinSamples(p), because the number would be noise.
func (h *Histogram) At(p results.Percentile) (ns int64, ok bool) {
	if h.Count() < results.MinSamples(p) {
		return 0, false
	}
	return h.Quantile(p.Quantile()), true
}

// Span returns what the record stores of the histogram.
func (h *Histogram) Span() results.Span {
	at := func(p results.Percentile) *int64 {
		if ns, ok := h.At(p); ok {
			return &ns
		}
		return nil
	}
	return results.Span{
		Count:  h.Count(),
		MinNS:  h.min,
		MeanNS: int64(h.Mean() + 0.5),
		P50NS:  at(results.P50), P90NS: at(results.P90), P99NS: at(results.P99), P999NS: at(results.P999),
		MaxNS: h.max,
	}
}

// lowerPercentiles returns the percentiles that are lower in h than in observed.
func (h *Histogram) lowerPercentiles(observed *Histogram) map[results.Percentile]int64 {
	var lower map[results.Percentile]int64
	for _, p := range results.Percentiles {
		ns, ok := h.At(p)
		if upper, _ := observed.At(p); !ok || ns >= upper {
			continue
		}
		if lower == nil {
			lower = map[results.Percentile]int64{}
		}
		lower[p] = ns
	}
	return lower
}

// Encode returns the samples in HdrHistogram's compressed V2 encoding, as base64. It
// returns "" for an empty histogram.
func (h *Histogram) Encode() string {
	if h.Count() == 0 {
		return ""
	}
	text, _ := h.hdr.Encode(hdrhistogram.V2CompressedEncodingCookieBase) // fails only for other versions
	return string(text)
}

// Record converts a span's samples for storage. adjusted holds the same operations with
// overlapping driver stalls subtracted.
func Record(name latency.SpanName, observed, adjusted *Histogram) results.Span {
	span := observed.Span()
	span.AdjustedNS = adjusted.lowerPercentiles(observed)
	partOf := func(s latency.SpanName) bool { return name == s || name == s.Quiet() || name == s.FailedDisturbed() }
	if slices.ContainsFunc(latency.PooledSpans, partOf) {
		span.Histogram = observed.Encode()
		if adjusted.sum < observed.sum*(1-1e-9) { // sums of merged histograms differ by rounding
			span.AdjustedHistogram = adjusted.Encode()
		}
	}
	return span
}

// MergeRounds merges the histograms that Record stored for one span of several rounds.
// It returns an error if one of them is corrupt.
func MergeRounds(rounds []latency.Round, name latency.SpanName) (observed, adjusted *Histogram, err error) {
	observed, adjusted = NewHistogram(), NewHistogram()
	for _, round := range rounds {
		all, short, err := decode(round, name)
		if err != nil {
			return nil, nil, err
		}
		observed.Add(all)
		adjusted.Add(short)
	}
	return observed, adjusted, nil
}

// Buckets returns the occupied buckets of the histograms that Record stored for one span of a round, in ascending
// order. It returns an error if one of them is corrupt.
func Buckets(round latency.Round, name latency.SpanName) (observed, adjusted []stats.Bucket, err error) {
	all, short, err := decode(round, name)
	if err != nil {
		return nil, nil, err
	}
	return all.buckets(), short.buckets(), nil
}

func (s *Samples) buckets() (all []stats.Bucket) {
	s.packed.ForEachBucket(func(ns, count int64) bool {
		// Like Quantile, give the upper edge of the bucket.
		all = append(all, stats.Bucket{
			NS: min(ns|(1<<max(0, bits.Len64(uint64(ns))-histogramBits)-1), s.maxNS), Count: count,
		})
		return true
	})
	return all
}

// decode returns the samples that Record stored for one span of a round.
func decode(round latency.Round, name latency.SpanName) (observed, adjusted *Samples, err error) {
	span := round.Spans[name]
	if span.Histogram == "" {
		return newSamples(), newSamples(), nil
	}
	all, err := hdrhistogram.DecodePacked([]byte(span.Histogram))
	short := all
	if err == nil && span.AdjustedHistogram != "" {
		short, err = hdrhistogram.DecodePacked([]byte(span.AdjustedHistogram))
	}
	if err != nil {
		return nil, nil, fmt.Errorf("the %s histogram of round %d is corrupt: %w", name, round.Number, err)
	}
	return &Samples{all, span.MaxNS}, &Samples{short, span.MaxNS}, nil
}
