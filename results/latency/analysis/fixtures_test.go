package analysis

import (
	"math"
	"math/rand/v2"
)

// randomLatency returns a random latency around a median, with a heavy tail.
func randomLatency(rng *rand.Rand, medianNS float64) int64 {
	return int64(medianNS * math.Exp(0.12*rng.NormFloat64()+0.5*max(0, rng.ExpFloat64()-3)))
}
