package analysis

import (
	"math"
	"math/rand/v2"

	"lockcost/results"
)

// latency returns a random latency around a median, with a heavy tail.
func latency(rng *rand.Rand, medianNS float64) int64 {
	return int64(medianNS * math.Exp(0.12*rng.NormFloat64()+0.5*max(0, rng.ExpFloat64()-3)))
}

// trialsOf returns n trials with these events. Each event has a list with one value
// per trial, which is repeated if it is too short.
func trialsOf(n int, events map[results.Event][]int64) []results.Trial {
	trials := make([]results.Trial, n)
	for i := range trials {
		trials[i] = results.Trial{Index: i, Events: map[results.Event]int64{}, Errors: map[string]int64{},
			Times: map[results.Timing]int64{}}
		for event, values := range events {
			trials[i].Events[event] = values[i%len(values)]
		}
	}
	return trials
}
