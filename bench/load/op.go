package load

import (
	"context"
	"time"

	"lockcost/env/timer"
)

// Outcome is how an operation ended.
type Outcome uint8

const (
	Done     Outcome = iota // success
	Refused                 // an expected rejection, such as a held lock
	GaveUp                  // like Refused, but always after a wait, such as for a replica
	Failed                  // any other error
	TimedOut                // deadline exceeded: the latency is a lower bound
	Lapsed                  // like Failed, but any delay can cause it, as it can the loss of a lease
)

// Operation does the work of one slot. Its context carries the deadline.
type Operation func(ctx context.Context, o *Op) error

// Job adapts a stateless operation to a Job.
func (o Operation) Job(ctx context.Context) (context.Context, Operation) { return ctx, o }

// Job creates the operation that a worker runs, and the context to run it with. It is called once for each
// worker, so the operation can reuse data from one call to the next without locking.
type Job func(ctx context.Context) (context.Context, Operation)

// MaxStages is how many stages an operation can have.
const MaxStages = 8

// Op describes one call of an Operation, and records the durations of its stages. Workers reuse it, so an
// operation must not retain it.
type Op struct {
	Slot int64 // the slot's number in the schedule, from 0, including the warm-up
	// Partial is set if the operation counts for the acquire and for no span of the job. It should then leave out the
	// work that only a whole one does, and end no stage but the first.
	Partial bool
	// PoolWait is how long the operation waited for connections. The operation
	// sets it.
	PoolWait time.Duration

	clock  *timer.Clock
	timer  timer.Timer
	marked time.Duration
	sleeps int
	stages [MaxStages]time.Duration // notReached for a stage that the operation did not reach
	ends   [MaxStages]time.Duration // since the start of the run; 0 unless End was called for the stage
}

const notReached = time.Duration(-1)

// End ends the stage with this index in Plan.Stages. A stage begins where the
// one before it ended; the first begins with the operation.
func (o *Op) End(stage int) {
	now := o.clock.Now()
	o.stages[stage], o.ends[stage] = now-o.marked, now
	o.marked = now
}

// Elapsed returns for how long the current stage has lasted.
func (o *Op) Elapsed() time.Duration { return o.clock.Now() - o.marked }

// Record sets the duration of a nested stage without ending the current one.
func (o *Op) Record(stage int, d time.Duration) { o.stages[stage] = d }

// Skip leaves the time since the last call to End out of every stage. The latency of the whole operation still
// includes it.
func (o *Op) Skip() { o.marked = o.clock.Now() }

// Sleep waits for d with the worker's own timer, which is more exact than time.Sleep. The wait belongs
// to no stage; see Outside. It returns early if the run is stopped.
func (o *Op) Sleep(d time.Duration) {
	if d > 0 {
		o.sleeps++
		o.Outside(func() { _ = o.timer.Wait(o.clock.Now() + d) })
	}
}

// Outside calls f. The time that f takes counts toward the latency of the operation, but not toward any stage.
func (o *Op) Outside(f func()) {
	start := o.clock.Now()
	f()
	o.marked += o.clock.Now() - start
}
