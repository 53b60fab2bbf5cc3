// Package load is an open-loop load generator. Operations start on a schedule, whether or
// not earlier ones have finished, so a server stall counts against every operation
// scheduled during it. This avoids coordinated omission.
//
// The schedule gives each slot an intended start time. An idle worker claims the next
// slot, waits for that time, and runs the operation. With a dedicated CPU the driver
// busy-polls the network and the clock (see poller); otherwise kernel timers wake the
// workers. Samples go to per-worker buffers, which are drained once a second. Every slot
// is accounted for.
//
// An operation can be delayed for two reasons, which are measured separately:
//
//   - Lag is caused by the driver. Its timer woke late, or it stalled.
//   - Queueing is caused by the system. Every worker was still busy with an
//     operation at the intended start time.
//
// Latency is service time plus queueing. Latency from the intended start time, which also
// includes lag, is recorded alongside.
package load

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"runtime"
	"time"

	"lockcost/env/timer"
	"lockcost/results"
	"lockcost/results/hlog"
)

// Arrivals is the shape of the arrival process.
type Arrivals string

const (
	Constant Arrivals = "constant" // evenly spaced
	Poisson  Arrivals = "poisson"  // independent, exponentially distributed gaps
)

// Bounds of a plan.
const (
	MinRate    = 0.001     // arrivals per second
	MaxRate    = 1_000_000 // arrivals per second
	MaxWorkers = 65536
	MaxStages  = 7
)

// Plan describes the arrival schedule and the concurrency limit.
type Plan struct {
	Rate     float64       // arrivals per second, MinRate to MaxRate
	Arrivals Arrivals      // "" means Constant
	Seed     uint64        // for Poisson arrivals and the order of slices
	Warmup   time.Duration // before the measured window; its operations run, but are not recorded
	Duration time.Duration // the measured window
	Workers  int           // maximum operations in flight, 1 to MaxWorkers
	Timeout  time.Duration // measured from the intended start time
	// Slice is the minimum length of a job's turn in Interleave. With 0, each job has
	// a single turn.
	Slice time.Duration

	// Shard selects this driver's arrivals if several share the schedule. Rate and Seed apply
	// to the whole schedule.
	Shard Shard
	// Start is the wall-clock start of the schedule; zero means now. If it has passed, the
	// schedule does not shift, and the first operations are late.
	Start time.Time
	// Hold is how long each operation holds its lock on purpose. It extends the
	// operation's deadline, but not the time within which a slot must start.
	Hold time.Duration
	// Stages names the parts of an operation that Op.End marks, in order. The
	// latency of the first is reported as results.SpanAcquire.
	Stages []results.SpanName
	// Classify maps an operation's error to an outcome and a kind. If it is nil, every error
	// is a failure of kind "error".
	Classify func(error) (Outcome, string)
	// Observe gets each job's samples after each Interval, on one of the driver's goroutines. It
	// may use the interval only during the call. An error ends the run. Observe
	// may be nil.
	Observe func(Interval) error

	// Sleep makes the driver sleep whenever it has nothing to do. That is
	// necessary if servers may run on its CPUs, because a driver that spins
	// would starve them.
	Sleep bool

	// NoStallDetection turns off the millisecond ticker that detects driver stalls, for runs
	// whose latencies do not matter.
	NoStallDetection bool

	// NewTimer overrides the timer that wakes a worker. Tests use it to inject an inaccurate
	// one.
	NewTimer func(*timer.Clock) (timer.Timer, error)
}

// shardRate is this driver's part of the rate.
func (p Plan) shardRate() float64 { return p.Rate / float64(p.Shard.stride()) }

// Outcome is how an operation ended.
type Outcome uint8

const (
	Done     Outcome = iota // success
	Refused                 // an expected rejection, such as a held lock
	Failed                  // any other error
	TimedOut                // deadline exceeded: the latency is a lower bound
)

// Operation does the work of one slot. Its context carries the deadline.
type Operation func(ctx context.Context, o *Op) error

// Job adapts a stateless operation to a Job.
func (o Operation) Job(ctx context.Context) (context.Context, Operation) { return ctx, o }

// Job is called once for each worker. It returns the worker's context and
// operation, so that operations can reuse data without a lock.
type Job func(ctx context.Context) (context.Context, Operation)

// Op is one arrival. Workers reuse it, so an operation must not retain it.
type Op struct {
	Slot int64 // its number in the schedule, from 0, including the warm-up
	// PoolWait is how long the operation waited for connections. The operation
	// sets it.
	PoolWait time.Duration

	clock  *timer.Clock
	timer  timer.Timer
	marked time.Duration
	stages [MaxStages]time.Duration // notReached for a stage that the operation did not reach
	ends   [MaxStages]time.Duration // since the start of the run; 0 for a part of another stage

}

const notReached = time.Duration(-1)

// End ends the stage with this index in Plan.Stages. A stage begins where the
// one before it ended; the first begins with the operation.
func (o *Op) End(stage int) {
	now := o.clock.Now()
	o.stages[stage], o.ends[stage] = now-o.marked, now
	o.marked = now
}

// Record sets the duration of a nested stage without ending the current one.
func (o *Op) Record(stage int, d time.Duration) { o.stages[stage] = d }

// Skip discards the time since the last call to End. The whole operation still includes it.
func (o *Op) Skip() { o.marked = o.clock.Now() }

// Sleep waits for d with the worker's own timer, which is more exact than time.Sleep. The
// wait is Outside the stages. It returns early if the run is stopped.
func (o *Op) Sleep(d time.Duration) {
	if d > 0 {
		o.Outside(func() { _ = o.timer.Wait(o.clock.Now() + d) })
	}
}

// Outside calls f, whose time is part of the operation, but of no stage.
func (o *Op) Outside(f func()) {
	start := o.clock.Now()
	f()
	o.marked += o.clock.Now() - start
}

// Interval is what completed in one second of the measured window, or in its
// last part of a second. The last interval also has the operations that were in
// flight when the window ended. A short interleaved window is a single interval.
type Interval struct {
	Job           int                          // index in the jobs of Interleave
	WindowStart   time.Time                    // start of the window
	Start, Length time.Duration                // Start counts from WindowStart
	Samples       map[results.SpanName][]int64 // nanoseconds
	Completed     int64
	Expired       int64
	Refused       map[string]int64 // by kind
	Failed        map[string]int64 // by kind
	TimedOut      int64            // of Failed
}

// Recording is the outcome of a run. Offered = Completed + Expired, and
// Completed = Done + the sums of Refused and Failed. After Interleave, Slots, InWindow
// and Window are those of the whole schedule.
type Recording struct {
	Offered   int64
	Completed int64
	Expired   int64 // not started within the timeout
	Done      int64
	Refused   map[string]int64 // by kind
	Failed    map[string]int64 // by kind
	TimedOut  int64            // of Failed
	// Of Failed and TimedOut, those that had completed the first stage.
	FailedLate, TimedOutLate int64
	// Slots is how many operations started or expired, including the warm-up.
	Slots int64
	// InWindow counts operations that completed inside the measured window, whatever their
	// intended start. It is close to Offered unless the system is saturated.
	InWindow int64
	// Window is the planned length of the measured window, or its real length
	// if the run was cut short. Rates refer to it.
	Window      time.Duration
	WindowStart time.Time // start of the measured window
	Interrupted bool      // cut short, by its context or by an error
	// Spans has each operation's times as the driver saw them, except for
	// those excluded after driver stalls (Stats.Excluded).
	Spans map[results.SpanName]*hlog.Histogram
	// Recorded has the same spans in the form that is stored, with their bounds.
	Recorded map[results.SpanName]results.Span
	Stats    results.DriverStats
}

// Check validates the plan. Its errors name fields by their command-line flags.
func (p Plan) Check() error {
	switch {
	case math.IsNaN(p.Rate) || p.Rate < MinRate || p.Rate > MaxRate:
		return fmt.Errorf("rate %v: must be from %v to %d arrivals per second", p.Rate, MinRate, MaxRate)
	case p.Arrivals != "" && p.Arrivals != Constant && p.Arrivals != Poisson:
		return fmt.Errorf("arrivals %q: must be constant or poisson", p.Arrivals)
	case p.Workers < 1 || p.Workers > MaxWorkers:
		return fmt.Errorf("workers %d: must be from 1 to %d", p.Workers, MaxWorkers)
	case p.Warmup < 0:
		return fmt.Errorf("warmup %v: must not be negative", p.Warmup)
	case p.Duration <= 0:
		return fmt.Errorf("duration %v: must be positive", p.Duration)
	case p.Timeout <= 0:
		return fmt.Errorf("op-timeout %v: must be positive", p.Timeout)
	case p.Hold < 0:
		return fmt.Errorf("hold %v: must not be negative", p.Hold)
	case len(p.Stages) > MaxStages:
		return fmt.Errorf("%d stages: at most %d", len(p.Stages), MaxStages)
	}
	return p.Shard.check()
}

// Run drives job on the plan's schedule, and returns when every operation has ended.
// When ctx ends, Run starts no further slot, lets operations in flight finish,
// and marks the recording as interrupted; that is not an error. If Run returns both
// an error and a recording, the recording ends where the error occurred.
func Run(ctx context.Context, plan Plan, job Job) (*Recording, error) {
	recordings, err := Interleave(ctx, plan, []Job{job})
	if recordings == nil {
		return nil, err
	}
	return recordings[0], err
}

// Interleave is like Run for one or more jobs that take turns on one unbroken schedule,
// in slices of at least Plan.Slice. Each job gets the full rate during its slices, and
// an equal share of the warm-up and of the window. It returns a recording for each job.
func Interleave(ctx context.Context, plan Plan, jobs []Job) ([]*Recording, error) {
	if err := plan.Check(); err != nil {
		return nil, err
	}
	if !plan.NoStallDetection {
		runtime.GC()
	}
	d := newDriver(ctx, plan, jobs)
	stopPacing, err := d.startPacing()
	if err != nil {
		return nil, fmt.Errorf("starting the load generator: %w", err)
	}
	defer stopPacing()
	c, err := newCollector(d)
	if err != nil {
		return nil, fmt.Errorf("starting the load generator: %w", err)
	}
	for range min(initialWorkers, plan.Workers) {
		d.startWorker()
	}
	err = d.collect(ctx, c)
	return c.finish(), cmp.Or(err, d.failure)
}
