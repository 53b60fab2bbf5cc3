package load

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"lockcost/env/timer"
	"lockcost/results"
)

// The poller or the ticker finds out when the driver stood still. The poller
// notices that one of its turns took long. The ticker, used when the driver
// sleeps, wakes each millisecond in the same way as the workers. Whatever
// delays workers delays these too: a stopped process, a CPU that was taken
// away, a stall of Go's runtime.
const (
	pauseTick = time.Millisecond
	// pauseFloor is the shortest delay that counts as a pause. Shorter ones are
	// ordinary lag. A pause may be measured up to one tick too short.
	pauseFloor = time.Millisecond

	sampleEvery = time.Millisecond // on average
)

// pause is a time in which the driver stood still.
type pause struct{ from, to time.Duration }

// pauses keeps each pause until all operations that overlapped it must have
// been drained.
type pauses struct {
	keep   time.Duration
	clock  *timer.Clock
	sample func() // see Plan.Sample

	mu      sync.Mutex
	next    time.Duration // time of the next sample; 0 outside the window
	seen    time.Duration // pauses are known up to this time
	recent  []pause
	count   int64         // since the window began
	longest time.Duration // of those that are counted
}

// note records a time in which nobody looked at the clock.
func (p *pauses) note(from, to time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.seen = to
	if p.next > 0 && to >= p.next {
		p.next = to + sampleEvery/2 + rand.N(sampleEvery)
		p.sample()
	}
	if late := to - from; late > pauseFloor {
		p.recent = append(p.recent, pause{from, to})
		p.count++
		p.longest = max(p.longest, late)
	}
}

// list returns the pauses that are kept, and the current one if the driver may
// be standing still now.
func (p *pauses) list() []pause {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now()
	p.recent = slices.DeleteFunc(p.recent, func(old pause) bool { return old.to < now-p.keep })
	listed := slices.Clone(p.recent)
	if now-p.seen > pauseTick+pauseFloor {
		listed = append(listed, pause{p.seen, now})
	}
	return listed
}

// restart starts the count again at the measured window, and begins to sample.
func (p *pauses) restart() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count, p.longest = 0, 0
	if p.sample != nil {
		p.next = p.clock.Now()
	}
}

// windowEnds stops the sampling.
func (p *pauses) windowEnds() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.next = 0
}

// record reports how often and how long the driver stood still in the window.
func (p *pauses) record(in *results.Instrument) {
	p.mu.Lock()
	defer p.mu.Unlock()
	in.Stalls, in.StallMaxNS = p.count, int64(p.longest)
}

// ticker looks for pauses when the driver sleeps.
type ticker struct {
	timer timer.Timer
	ended chan struct{}
}

func watchPauses(p *pauses, newTimer func(*timer.Clock) (timer.Timer, error)) (*ticker, error) {
	t, err := newTimer(p.clock)
	if err != nil {
		return nil, err
	}
	w := &ticker{timer: timer.Exactly(t, p.clock), ended: make(chan struct{})}
	go func() {
		defer close(w.ended)
		for {
			// Ticks come at random times between slots. If two timers fire
			// together, the second delays the worker that the first woke.
			tick := p.clock.Now() + pauseTick/2 + rand.N(pauseTick)
			if w.timer.Wait(tick) != nil {
				return
			}
			p.note(tick, p.clock.Now())
		}
	}()
	return w, nil
}

func (w *ticker) close() {
	w.timer.Stop()
	<-w.ended
	_ = w.timer.Close()
}
