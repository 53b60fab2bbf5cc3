package doctor

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/workloads/lock"
)

// pacerLag measures how late the driver starts operations that do nothing.
func (e *suite) pacerLag(ctx context.Context) error {
	recording, err := e.drive(ctx, int64(e.lagSamples), func(context.Context, *load.Op) error { return nil })
	if err == nil {
		e.pacer.Merge(recording.Spans[results.SpanLag])
	}
	return err
}

// viaDriver measures n acquisitions that the driver makes.
func (e *suite) viaDriver(dst *hlog.Histogram, locker lock.Locker, n int) func(context.Context) error {
	return func(ctx context.Context) error {
		first := e.keys
		recording, err := e.drive(ctx, int64(n), func(ctx context.Context, o *load.Op) error {
			_, err := locker.TryLock(ctx, key(first+1+o.Slot), setTTL)
			o.End(0)
			return err
		})
		if err != nil {
			return err
		}
		e.keys += recording.Offered + load.WarmupSlots(e.plan)
		dst.Merge(recording.Spans[results.SpanAcquire])
		return nil
	}
}

// drive runs n operations at the usual rate. It returns an error if most of
// them fail. A few timeouts are accepted.
func (e *suite) drive(ctx context.Context, n int64, operation load.Operation) (*load.Recording, error) {
	plan := e.plan
	plan.Duration = time.Duration(n) * time.Second / baseRate
	recording, err := load.Run(ctx, plan, operation.Job)
	switch {
	case err != nil:
		return nil, err
	case recording.Interrupted:
		return nil, context.Cause(ctx)
	case recording.Done < recording.Offered/2:
		return nil, fmt.Errorf("%d of %d operations failed (%v): has the server ended or been stopped, or is the machine overloaded?",
			recording.Offered-recording.Done, recording.Offered, slices.Sorted(maps.Keys(recording.Failed)))
	}
	in := recording.Instrument
	e.instrument.GCCycles += in.GCCycles
	e.instrument.GCPauseMaxNS = max(e.instrument.GCPauseMaxNS, in.GCPauseMaxNS)
	e.instrument.SchedP99NS = max(e.instrument.SchedP99NS, in.SchedP99NS)
	return recording, nil
}
