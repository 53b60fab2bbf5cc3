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

// pacerLag measures how late the driver starts no-op operations.
func (s *suite) pacerLag(ctx context.Context) error {
	recording, err := s.drive(ctx, int64(s.lagSamples), func(context.Context, *load.Op) error { return nil })
	if err == nil {
		s.pacer.Merge(recording.Spans[results.SpanLag])
	}
	return err
}

// viaDriver returns a probe that times n acquisitions through the driver.
func (s *suite) viaDriver(dst *hlog.Histogram, locker lock.Locker, n int) func(context.Context) error {
	return func(ctx context.Context) error {
		first := s.keys
		recording, err := s.drive(ctx, int64(n), func(ctx context.Context, o *load.Op) error {
			_, err := locker.TryLock(ctx, key(first+1+o.Slot), setTTL)
			o.End(0)
			return err
		})
		if err != nil {
			return err
		}
		s.keys += recording.Offered + load.WarmupSlots(s.plan)
		dst.Merge(recording.Spans[results.SpanAcquire])
		return nil
	}
}

// drive runs n operations at baseRate. It fails only if most of them fail.
func (s *suite) drive(ctx context.Context, n int64, operation load.Operation) (*load.Recording, error) {
	plan := s.plan
	plan.Duration = time.Duration(n) * time.Second / baseRate
	recording, err := load.Run(ctx, plan, operation.Job)
	switch {
	case err != nil:
		return nil, err
	case recording.Interrupted:
		return nil, context.Cause(ctx)
	case recording.Done < recording.Offered/2:
		return nil, fmt.Errorf("%d of %d operations failed (%v): the server is down or the machine is overloaded",
			recording.Offered-recording.Done, recording.Offered, slices.Sorted(maps.Keys(recording.Failed)))
	}
	in := recording.Stats
	s.stats.GCCycles += in.GCCycles
	s.stats.GCPauseMaxNS = max(s.stats.GCPauseMaxNS, in.GCPauseMaxNS)
	s.stats.SchedP99NS = max(s.stats.SchedP99NS, in.SchedP99NS)
	return recording, nil
}
