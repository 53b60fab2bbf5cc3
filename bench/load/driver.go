package load

import (
	"cmp"
	"context"
	"runtime"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"lockcost/env/timer"
)

// The driver starts with initialWorkers and adds one whenever fewer than spareWorkers are idle. Setting
// Plan.Workers to thousands therefore costs nothing until the system stalls, and the active workers stay in the
// CPU cache.
const (
	initialWorkers = 64
	spareWorkers   = 32
)

// drainMargin is how long driver stalls are retained past an operation's deadline, so that
// its sample can still be matched against them.
const drainMargin = 10 * time.Second

// driver holds the state of one run.
type driver struct {
	plan     Plan
	jobs     []Job
	ctx      context.Context // for operations; stopping the run does not cancel it
	clock    *timer.Clock
	poller   *poller // nil if the driver sleeps
	schedule schedule
	started  atomic.Int64 // number of workers started
	inFlight atomic.Int64 // number of operations in flight; each keeps a worker busy
	stalls   *stallTracker
	backlog  backlog

	stopped   atomic.Bool
	stoppedAt atomic.Int64 // time since the start of the run; 0 until it is stopped

	mu      sync.Mutex
	timers  []timer.Timer // one for each worker
	buffers []*buffer     // one for each worker
	failure error         // the first failure of the driver itself
	wg      sync.WaitGroup
}

func newDriver(ctx context.Context, plan Plan, jobs []Job) *driver {
	if plan.Classify == nil {
		plan.Classify = func(error) (Outcome, string) { return Failed, "error" }
	}
	clock := timer.NewClock()
	if !plan.Start.IsZero() {
		clock = clock.Shift(plan.Start.Sub(clock.Base))
	}
	d := &driver{
		plan: plan, jobs: jobs, ctx: context.WithoutCancel(ctx), clock: clock, schedule: newSchedule(plan),
		backlog: newBacklog(plan),
	}
	d.stalls = &stallTracker{
		clock: clock, retention: plan.Timeout + plan.Hold + drainMargin, inFlight: &d.inFlight, minPause: minSleepingPause,
	}
	return d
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
		return d.stalls.watch(d.plan.NewTimer)
	}
	if d.poller, err = newPoller(d.clock); err != nil {
		return nil, err
	}
	d.plan.NewTimer = d.poller.newTimer
	d.poller.stalls, d.stalls.minPause = d.stalls, minPause
	procs := runtime.GOMAXPROCS(1)
	d.poller.start()
	return func() {
		d.poller.stop()
		runtime.GOMAXPROCS(procs)
	}, nil
}

// deferDrain reports whether to drain the samples only once, when the run is over. That is better for
// interleaved jobs, because a drain would disturb whichever job has its turn. It is possible only if the window
// is shorter than drainMargin, since the driver forgets older stalls.
func (d *driver) deferDrain() bool { return len(d.jobs) > 1 && d.plan.Duration < drainMargin }

// exhausted reports whether all Plan.Workers workers have been started. From then on, if a worker finishes an
// operation and finds the next slot overdue, the delay counts as queueing and not as lag. Slots are claimed in
// order, so all workers must have been busy since that slot's intended start.
func (d *driver) exhausted() bool { return d.started.Load() >= int64(d.plan.Workers) }

// stop prevents further slots from starting. Operations in flight run until they finish or reach their
// deadline. The argument is the error if the driver itself has failed, and nil otherwise.
func (d *driver) stop(failure error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.failure = cmp.Or(d.failure, failure)
	if d.stopped.Load() {
		return
	}
	d.stoppedAt.Store(max(1, int64(d.clock.Now())))
	d.stopped.Store(true)
	for _, t := range d.timers {
		t.Stop()
	}
}

// cpuTime returns the driver's CPU time so far, without the time spent polling, which fills all idle time.
func (d *driver) cpuTime() time.Duration {
	if d.poller != nil {
		return d.poller.busyTime()
	}
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
