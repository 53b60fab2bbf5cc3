package proxy

import (
	"math/rand/v2"
	"time"
)

// delay is uniformly distributed in oneWay ± jitter/2, clamped at 0.
type delay struct {
	oneWay, jitter time.Duration
}

// sendAt returns when to forward a chunk that was read at the given time.
func (d delay) sendAt(read time.Duration) time.Duration {
	if d.jitter > 0 {
		d.oneWay += rand.N(d.jitter+1) - d.jitter/2
	}
	return read + max(d.oneWay, 0)
}
