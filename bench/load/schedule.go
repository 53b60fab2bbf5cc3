package load

import (
	"math"
	"math/bits"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

// schedule hands out slots in order. It is safe for use by many workers.
type schedule interface {
	// next claims the next slot and returns its intended start, relative to the start of the
	// run. ok is false if there are no more slots.
	next() (slot int64, intended time.Duration, ok bool)
	// taken returns how many slots have been claimed.
	taken() int64
}

func newSchedule(p Plan) schedule {
	if p.Arrivals == Poisson {
		return &poisson{
			rate:   p.Rate,
			random: rand.New(rand.NewPCG(p.Seed, 0x9e3779b97f4a7c15)),
			end:    p.Warmup + p.Duration,
			share:  p.Share,
		}
	}
	c := &constant{rateMilli: rateMilli(p.Rate), share: p.Share}
	c.slots = c.countBefore(p.Warmup + p.Duration)
	return c
}

// constant is a schedule with evenly spaced slots. It computes each intended start from the slot number, so
// rounding errors do not accumulate.
type constant struct {
	rateMilli uint64 // arrivals per 1000 s
	slots     int64  // number of slots in the whole schedule
	share     Share
	claimed   atomic.Int64 // number of slots that this share has claimed
}

func rateMilli(rate float64) uint64 { return uint64(math.Round(rate * 1000)) }

func (c *constant) next() (int64, time.Duration, bool) {
	slot := c.share.Slot(c.claimed.Add(1) - 1)
	if slot >= c.slots {
		return 0, 0, false
	}
	return slot, c.intendedStart(slot), true
}

func (c *constant) taken() int64 { return min(c.claimed.Load(), c.share.countBelow(c.slots)) }

// intendedStart returns slot × 10¹² / rateMilli. It calculates with 128 bits, because the
// product overflows 64 bits after a few hours.
func (c *constant) intendedStart(slot int64) time.Duration {
	high, low := bits.Mul64(uint64(slot), 1e12)
	ns, _ := bits.Div64(high, low, c.rateMilli)
	return time.Duration(ns)
}

// countBefore returns the number of slots that start before t: those with slot × 10¹² < t
// × rateMilli.
func (c *constant) countBefore(t time.Duration) int64 {
	high, low := bits.Mul64(uint64(t), c.rateMilli)
	n, rest := bits.Div64(high, low, 1e12)
	if rest > 0 {
		n++
	}
	return int64(n)
}

// poisson is a schedule with random gaps between slots. It draws the gaps of the whole schedule in order, even
// if only some slots belong to this driver, so that all drivers with the same seed get the same times.
type poisson struct {
	share  Share
	mu     sync.Mutex
	random *rand.Rand
	rate   float64
	end    time.Duration
	slot   int64   // the next slot of the whole schedule
	at     float64 // intended start of the latest slot, in nanoseconds
}

func (p *poisson) next() (int64, time.Duration, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for {
		// The conversion stops the compiler from fusing the product with the
		// sum. Fused, they would round differently on different processors.
		p.at += float64(p.random.ExpFloat64() / p.rate * 1e9)
		intended := time.Duration(p.at)
		if intended >= p.end {
			return 0, 0, false
		}
		p.slot++
		if p.share.contains(p.slot - 1) {
			return p.slot - 1, intended, true
		}
	}
}

func (p *poisson) taken() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.share.countBelow(p.slot)
}

// Slots returns the number of arrivals in this share, including the
// warm-up.
func Slots(p Plan) int64 {
	s := newSchedule(p)
	if c, ok := s.(*constant); ok {
		return p.Share.countBelow(c.slots)
	}
	for {
		if _, _, ok := s.next(); !ok {
			return s.taken()
		}
	}
}

// WarmupSlots returns the number of arrivals before the measured window.
func WarmupSlots(p Plan) int64 {
	p.Duration = 0
	return Slots(p)
}
