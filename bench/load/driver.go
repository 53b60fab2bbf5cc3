package load

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/env/timer"
)

// The driver starts with initialWorkers and adds one whenever fewer than spareWorkers are
// idle. A limit of thousands therefore costs nothing until the system stalls, and the
// active workers stay in the CPU cache.
const (
	initialWorkers = 64
	spareWorkers   = 32
)

// drainMargin is how long driver stalls are retained past an operation's deadline, so that
// its sample can still be matched against them.
const drainMargin = 5 * time.Second

// driver holds the state of one run.
type driver struct {
	plan     Plan
	jobs     []Job
	ctx      context.Context // for operations; stopping the run does not cancel it
	clock    *timer.Clock
	poller   *poller // nil if the driver sleeps
	schedule schedule
	started  atomic.Int64 // workers
	inFlight inFlight
	stalls   *stallTracker
	backlog  backlog

	stopped   atomic.Bool
	stoppedAt atomic.Int64 // since the start of the run; 0 until then

	mu          sync.Mutex
	workers     []*worker
	failure     error // the first failure of the driver itself
	wg          sync.WaitGroup
	carriedOver atomic.Int64 // warm-up operations that completed in the window
}

func newDriver(ctx context.Context, plan Plan, jobs []Job) *driver {
	if plan.Classify == nil {
		plan.Classify = func(error) (Outcome, string) { return Failed, "error" }
	}
	clock := timer.NewClock()
	if !plan.Start.IsZero() {
		clock = clock.Shift(plan.Start.Sub(clock.Base))
	}
	return &driver{
		plan: plan, jobs: jobs, ctx: context.WithoutCancel(ctx), clock: clock, schedule: newSchedule(plan),
		backlog: newBacklog(plan),
		stalls:  &stallTracker{clock: clock, retention: plan.Timeout + plan.Hold + drainMargin},
	}
}

// startPacing starts the mechanism that wakes workers and detects driver stalls: a busy
// poller or kernel timers.
func (d *driver) startPacing() (stop func(), err error) {
	if d.plan.NewTimer != nil || d.plan.Sleep || !Spins(d.plan) {
		if d.plan.NewTimer == nil {
			d.plan.NewTimer = timer.New
		}
		if d.plan.NoStallDetection {
			return func() {}, nil
		}
		ticker, err := watchStalls(d.stalls, d.plan.NewTimer)
		if err != nil {
			return nil, err
		}
		return ticker.close, nil
	}
	if d.poller, err = newPoller(d.clock); err != nil {
		return nil, err
	}
	d.plan.NewTimer = d.poller.newTimer
	d.poller.stalls = d.stalls
	procs := runtime.GOMAXPROCS(1)
	d.poller.start()
	return func() {
		d.poller.stop()
		runtime.GOMAXPROCS(procs)
	}, nil
}

// collect drains the workers' samples after each second of the window and at
// its end. When all workers are done, it drains the rest. It stops them early
// if ctx ends or something breaks.
func (d *driver) collect(ctx context.Context, c *collector) (err error) {
	finished := make(chan struct{})
	go func() { d.wg.Wait(); close(finished) }()
	at, end := d.plan.Warmup, d.plan.Warmup+d.plan.Duration
	lastGC := d.clock.Now()
	tick := time.NewTimer(at - d.clock.Now())
	defer tick.Stop()
	for done := ctx.Done(); ; {
		select {
		case <-finished:
			return errors.Join(err, c.finalDrain())
		case <-done:
			done = nil
			d.stop(nil)
		case <-tick.C:
			if at == d.plan.Warmup {
				c.beginWindow()
			} else if !d.deferDrain() {
				if drainErr := c.drain(at); drainErr != nil && err == nil {
					err = drainErr
					d.stop(nil)
				}
			}
			if at < end {
				at = min(at+time.Second, end)
				tick.Reset(at - d.clock.Now())
			}
			if now := d.clock.Now(); now-lastGC >= gcInterval {
				lastGC = now
				runtime.GC()
			}
		}
	}
}

// deferDrain reports whether the samples can wait until the run is over. A drain would
// disturb whichever job has its turn. The window must be shorter than drainMargin.
func (d *driver) deferDrain() bool { return len(d.jobs) > 1 && d.plan.Duration < drainMargin }

// startWorker starts one more worker, unless all are started or the run is
// being stopped.
func (d *driver) startWorker() {
	w, err := newWorker(d)
	if err != nil {
		d.stop(err)
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped.Load() || d.exhausted() {
		_ = w.timer.Close()
		return
	}
	d.started.Add(1)
	d.workers = append(d.workers, w)
	d.wg.Go(w.run)
}

// exhausted reports whether the worker limit has been reached. From then on, a slot
// claimed late straight after an operation is the system's fault: slots are claimed in
// order, so all workers have been busy since its intended start.
func (d *driver) exhausted() bool { return d.started.Load() >= int64(d.plan.Workers) }

// stop starts no further slots. Operations in flight run until they finish or
// reach their deadline. failure is the reason if the driver itself has failed,
// or else nil.
func (d *driver) stop(failure error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = cmp.Or(d.failure, failure)
	if d.stopped.Load() {
		return
	}
	d.stoppedAt.Store(max(1, int64(d.clock.Now())))
	d.stopped.Store(true)
	for _, w := range d.workers {
		w.timer.Stop()
	}
}

// inFlight counts the operations in flight. Each of them keeps a worker busy.
type inFlight struct{ now, peak atomic.Int64 }

// reset discards the peak of the warm-up.
func (f *inFlight) reset() { f.peak.Store(f.now.Load()) }

// begin counts one more operation, and returns how many are in flight.
func (f *inFlight) begin() int64 {
	n := f.now.Add(1)
	for peak := f.peak.Load(); n > peak && !f.peak.CompareAndSwap(peak, n); {
		peak = f.peak.Load()
	}
	return n
}

func (f *inFlight) end() { f.now.Add(-1) }
