package load

import (
	"container/heap"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/env/placement"
	"lockcost/env/timer"
	"lockcost/env/usage"
)

// PollEnv is the name of an environment variable. If its value is "off", the driver never busy-polls, and
// sleeps while it waits.
const PollEnv = "LOCKCOST_POLL"

// maxPollRate is the highest rate, per second, that one CPU can drive. Above it the driver
// uses all its CPUs and sleeps when idle.
const maxPollRate = 20_000

// poller busy-polls so that a driver with a dedicated CPU never sleeps.
//
// A sleeping thread is woken by an interrupt. On a virtual machine that takes
// 40 to 100 µs, for timers and replies alike. A reply that arrives before the
// driver falls asleep is read that much sooner than a later one. So a server
// that takes 100 µs longer would seem to take 150 µs longer. A reply that
// arrives during a timer's interrupt has to wait, too.
//
// Spinning on the clock alone would start slots on time but delay replies. So, about
// 200,000 times a second, the poller yields to the Go scheduler, which runs all runnable
// goroutines and polls the network, and then fires the expired timers. Nothing waits for
// an interrupt.
type poller struct {
	clock   *timer.Clock
	poll    func() // runs all runnable goroutines and polls the network
	close   func() error
	stopped atomic.Bool
	done    chan struct{}

	mu       sync.Mutex
	waiting  waiters
	shortest time.Duration // the shortest iteration so far, taken as the cost of an idle one
	busy     time.Duration // total length of the iterations in which other goroutines ran
	last     time.Duration // end of the last iteration
	stalls   *stallTracker
}

// Spins reports whether the driver can busy-poll at the plan's rate. That takes a CPU that no server shares, and it
// would use up a CPU quota.
func Spins(p Plan) bool {
	place := placement.Current()
	return p.ownRate() <= maxPollRate && place.Pinned && os.Getenv(PollEnv) != "off" &&
		usage.ReadQuota(place.CPUs()).CPUs == 0
}

// start polls until stop is called.
func (p *poller) start() {
	p.done = make(chan struct{})
	p.last = p.clock.Now()
	go func() {
		defer close(p.done)
		for !p.stopped.Load() {
			p.poll()
			p.wake(p.clock.Now())
		}
	}()
}

// wake adds the iteration that has just ended to the busy time and the stall tracker, and fires the expired
// timers.
func (p *poller) wake(now time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	length := now - p.last
	p.stalls.observe(p.last, now)
	p.last = now
	if p.shortest == 0 || length < p.shortest {
		p.shortest = length
	}
	if length > 4*p.shortest {
		p.busy += length
	}
	for len(p.waiting) > 0 && p.waiting[0].until <= now {
		heap.Pop(&p.waiting).(*polledTimer).fire()
	}
}

// busyTime returns the time spent outside of idle polling.
func (p *poller) busyTime() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.busy
}

// stop ends the polling. No worker may be waiting.
func (p *poller) stop() {
	p.stopped.Store(true)
	<-p.done
	_ = p.close()
}

// newTimer makes a timer that the poller wakes.
func (p *poller) newTimer(*timer.Clock) (timer.Timer, error) {
	return &polledTimer{poller: p, fired: make(chan struct{}, 1)}, nil
}

// polledTimer is a timer.Timer that needs no interrupt.
type polledTimer struct {
	poller  *poller
	until   time.Duration
	fired   chan struct{}
	stopped atomic.Bool
}

func (t *polledTimer) Wait(until time.Duration) error {
	if t.stopped.Load() {
		return timer.ErrStopped
	}
	t.poller.mu.Lock()
	t.until = until
	heap.Push(&t.poller.waiting, t)
	t.poller.mu.Unlock()
	<-t.fired
	if t.stopped.Load() {
		return timer.ErrStopped
	}
	return nil
}

func (t *polledTimer) Stop() {
	t.stopped.Store(true)
	t.fire()
}

func (t *polledTimer) Close() error { return nil }

// fire wakes the goroutine in Wait. It never blocks, because both Stop and the poller may fire the same timer.
func (t *polledTimer) fire() {
	select {
	case t.fired <- struct{}{}:
	default:
	}
}

// waiters is a min-heap ordered by deadline.
type waiters []*polledTimer

func (w waiters) Len() int           { return len(w) }
func (w waiters) Less(i, j int) bool { return w[i].until < w[j].until }
func (w waiters) Swap(i, j int)      { w[i], w[j] = w[j], w[i] }

func (w *waiters) Push(x any) { *w = append(*w, x.(*polledTimer)) }

func (w *waiters) Pop() any {
	last := len(*w) - 1
	t := (*w)[last]
	*w = (*w)[:last]
	return t
}
