package load

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/env/timer"
	"lockcost/results/latency"
)

// A driver that busy-polls detects a stall when an iteration of the poller takes too long. A driver that sleeps
// uses a ticker with the same kind of timer as the workers, and detects a stall when a tick is late. Either
// method notices whatever delays the workers, such as SIGSTOP, CPU steal or a pause of the Go runtime.
const (
	stallTick = time.Millisecond
	// minDriverStall is the shortest delay that counts as a stall rather than lag. A stall may
	// be underestimated by up to one tick.
	minDriverStall = time.Millisecond
)

// A pause is the part of a stall that the driver's own work does not explain. When a server resumes after a stall,
// all its replies arrive at once and keep the driver busy, which must not be taken for a disturbance of the machine.
const (
	// workPerOperation is a generous limit for the time that the driver needs for each operation in flight.
	workPerOperation = 250 * time.Microsecond
	// minPause is longer than a step of the collector, and shorter than the time slice of another process.
	minPause = 2 * time.Millisecond
	// minSleepingPause replaces minPause if the driver sleeps. Servers and lock libraries may then share its CPUs,
	// and take them for a few time slices.
	minSleepingPause = 10 * time.Millisecond
)

// driverStall is an interval in which the driver did not run.
type driverStall struct{ from, to time.Duration }

// stallTracker retains each driver stall until all operations that overlapped it have been
// drained.
type stallTracker struct {
	retention time.Duration
	clock     *timer.Clock
	inFlight  *atomic.Int64 // see driver.inFlight
	minPause  time.Duration

	mu       sync.Mutex
	observed time.Duration // stalls are known up to this time
	recent   []driverStall
	count    int64         // since the window began
	longest  time.Duration // since the window began
	pauses   []Moment      // since the last call of takePauses
	pending  int64         // inFlight at the time observed
}

// observe records a stall if the time between from and to, in which the driver was due to run, exceeds
// minDriverStall.
func (p *stallTracker) observe(from, to time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	inFlight := p.inFlight.Load()
	work := time.Duration(max(p.pending, inFlight)) * workPerOperation
	p.observed, p.pending = to, inFlight
	if late := to - from; late > minDriverStall {
		p.recent = append(p.recent, driverStall{from, to})
		p.count++
		p.longest = max(p.longest, late)
		if late-work >= p.minPause {
			base := p.clock.Base
			p.pauses = append(p.pauses, Moment{From: base.Add(from), To: base.Add(to), Lost: late - work, Pause: true})
		}
	}
}

// list returns the retained stalls, including one that may be in progress.
func (p *stallTracker) list() []driverStall {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := p.clock.Now()
	p.recent = slices.DeleteFunc(p.recent, func(old driverStall) bool { return old.to < now-p.retention })
	listed := slices.Clone(p.recent)
	if now-p.observed > stallTick+minDriverStall {
		listed = append(listed, driverStall{p.observed, now})
	}
	return listed
}

// reset clears the counters.
func (p *stallTracker) reset() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count, p.longest = 0, 0
}

// record stores the window's stall statistics.
func (p *stallTracker) record(in *latency.DriverStats) {
	p.mu.Lock()
	defer p.mu.Unlock()
	in.Stalls, in.StallMaxNS = p.count, int64(p.longest)
}

// takePauses returns the pauses since its last call.
func (p *stallTracker) takePauses() (pauses []Moment) {
	p.mu.Lock()
	defer p.mu.Unlock()
	pauses, p.pauses = p.pauses, nil
	return pauses
}

// watch detects stalls with a ticker, for a driver that sleeps.
func (p *stallTracker) watch(newTimer func(*timer.Clock) (timer.Timer, error)) (stop func(), err error) {
	t, err := newTimer(p.clock)
	if err != nil {
		return nil, err
	}
	t = timer.NeverEarly(t, p.clock)
	var ticker sync.WaitGroup
	ticker.Go(func() {
		for {
			// The interval is random, so that ticks do not keep coinciding with the scheduled starts of
			// operations. When the two coincide, handling the tick delays the worker that has just been
			// woken.
			tick := p.clock.Now() + stallTick/2 + rand.N(stallTick)
			if t.Wait(tick) != nil {
				return
			}
			p.observe(tick, p.clock.Now())
		}
	})
	return func() {
		t.Stop()
		ticker.Wait()
		_ = t.Close()
	}, nil
}

// stallOverlap returns how long the driver was stalled between from and to.
func stallOverlap(stalls []driverStall, from, to time.Duration) (sum time.Duration) {
	for _, p := range stalls {
		if overlap := min(p.to, to) - max(p.from, from); overlap > 0 {
			sum += overlap
		}
	}
	return sum
}
