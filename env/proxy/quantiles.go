package proxy

import (
	"math"
	"math/rand/v2"
	"slices"
	"sync"
	"time"
)

// Quantiles describe a set of durations. They are 0 for an empty set.
type Quantiles struct {
	P50, P90, P99 time.Duration
	Count         int64
}

// reservoirSize is enough for a P99 with 40 durations above it.
const reservoirSize = 4096

// reservoir keeps a random sample of any number of durations, or all of them
// while there are few (algorithm R; Vitter 1985, "Random sampling with a
// reservoir").
type reservoir struct {
	mu     sync.Mutex
	sample []time.Duration
	count  int64
}

func (r *reservoir) add(d time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.count++
	if len(r.sample) < reservoirSize {
		r.sample = append(r.sample, d)
	} else if i := rand.Int64N(r.count); i < reservoirSize {
		r.sample[i] = d
	}
}

func (r *reservoir) quantiles() Quantiles {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.count == 0 {
		return Quantiles{}
	}
	slices.Sort(r.sample)
	at := func(p float64) time.Duration { return r.sample[int(math.Ceil(p*float64(len(r.sample))))-1] }
	return Quantiles{P50: at(0.50), P90: at(0.90), P99: at(0.99), Count: r.count}
}
