package hlog

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	hdrhistogram "github.com/HdrHistogram/hdrhistogram-go"
)

func TestEncoder_MatchesLibrary(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var spread []int64
	for range 100_000 {
		spread = append(spread, int64(math.Pow(histogramHighestNS, random.Float64())))
	}
	var e encoder
	for _, values := range [][]int64{
		{0}, {1, 3, 2047, 2048, 2049, 4095, 4096}, {histogramHighestNS}, slices.Repeat([]int64{1e6}, 70_000), spread,
	} {
		s, want := newSamples(), NewHistogram()
		s.record(values)
		want.Add(s)
		got, err := hdrhistogram.Decode([]byte(e.encode(s)))
		if err != nil || !got.Equals(want.hdr) {
			t.Errorf("%d values from %d: decoded another histogram, with error %v", len(values), values[0], err)
		}
	}
}
