// Package load is an open-loop load generator. Operations start on a schedule, whether or not earlier ones have
// finished, so a server stall counts against every operation scheduled during it. This avoids coordinated
// omission.
//
// The schedule is a sequence of slots. A slot is one operation to run, with the time at which it is intended to
// start. A run begins with a warm-up, which is not recorded, and continues with the measured window.
//
// The load generator itself is called the driver. Each of its workers claims the next slot, waits for the
// intended start time, and runs the operation. If the driver has a dedicated CPU, it busy-polls the network and
// the clock (see poller); otherwise kernel timers wake the workers. Each worker writes its samples to a buffer,
// which a collector drains once a second. At the end, the collector checks that every slot of the window has
// produced a sample.
//
// An operation can start late for two reasons, which are measured separately:
//
//   - Lag is caused by the driver. Its timer woke late, or it stalled.
//   - Queueing is caused by the system under test. Every worker was still busy with an operation at the
//     intended start time.
//
// The latency of an operation is the time that it ran plus its queueing. The latency from the intended start
// time, which also includes lag, is recorded as well.
//
// A stage is one of the steps into which an operation divides its time by calling Op.End, such as acquire, work
// and release. Each stage is recorded as a span, which is a named distribution of durations (see results.Span).
package load

import (
	"cmp"
	"context"
	"fmt"
	"runtime"
)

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

// Interleave is like Run for one or more jobs that take turns on the same schedule, without a pause between
// them. A turn is called a slice, and lasts at least Plan.Slice. Each job gets the full rate during its slices,
// and an equal share of the warm-up and of the window. Interleave returns a recording for each job.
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
		startWorker(d)
	}
	err = c.run(ctx)
	return c.finish(), cmp.Or(err, d.failure)
}
