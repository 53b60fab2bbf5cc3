package proxy

import (
	"math/rand/v2"
	"time"
)

// delay is how long chunks are held back: oneWay, or with jitter a random time
// between oneWay-jitter/2 and oneWay+jitter/2, but never below 0.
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
