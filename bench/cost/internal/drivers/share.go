package drivers

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env/poll"
	"lockcost/results/units"
)

// Share is one driver's part in a distributed run, in which several processes generate one load. The zero Share is
// the whole load.
type Share struct {
	Number, Count int    // Number starts at 1
	Name          string // of the run; its drivers find each other by it
	// StartTimeout is how long to wait for the other drivers to start.
	StartTimeout time.Duration

	ID    string // eight hex digits that identify the run; set once the driver has joined it
	Group *Group // likewise
}

// Check checks the flags for several drivers.
func (s Share) Check() error {
	if s.Count == 0 {
		return nil
	}
	return cmp.Or(
		experiment.ErrorIf(s.Count < 0 || s.Count > load.MaxDrivers || s.Number < 1 || s.Number > s.Count,
			"--driver %d/%d: want I/N with 1 <= I <= N <= %d", s.Number, s.Count, load.MaxDrivers),
		experiment.ErrorIf(s.StartTimeout <= 0, "--start-timeout %v: must be positive", s.StartTimeout),
	)
}

// Stop waits until no other driver uses the keys and tables any more. err is why this driver has ended early, if it
// has.
func (s Share) Stop(err error) {
	if s.Group != nil {
		_ = s.Group.Stop(err) // whoever has joined the group reports it
	}
}

const (
	// StartDelay is the time from when the last driver is ready for a schedule until all of them start it.
	StartDelay = 2 * time.Second
	// startupTime is how long a driver may need to read the servers' counters and start its workers.
	startupTime = time.Second
)

// AwaitStart waits until all drivers are ready for the next schedule, and until it is nearly time to start it. It
// returns the start time, which is zero for a single driver, because that starts as soon as it is ready.
func (s Share) AwaitStart(ctx context.Context) (time.Time, error) {
	if s.Group == nil {
		return time.Time{}, nil
	}
	ready, err := s.Group.Ready(ctx)
	start := ready.Add(StartDelay)
	if err == nil {
		err = poll.Sleep(ctx, time.Until(start.Add(-startupTime)))
	}
	if late := time.Since(start); err == nil && late > 0 {
		err = fmt.Errorf("it was stalled, and missed the common start of a round by %s", units.Duration(int64(late)))
	}
	return start, err
}

// Together calls try on all drivers at the same time. refusal is not nil for any of them if it has failed for one.
func (s Share) Together(ctx context.Context, try func() error) (refusal, err error) {
	if s.Group == nil {
		return try(), nil
	}
	if _, err := s.Group.Ready(ctx); err != nil {
		return nil, err
	}
	var objection string
	if err := try(); err != nil {
		objection = err.Error()
	}
	objection, err = s.Group.Agree(ctx, objection)
	return experiment.ErrorIf(objection != "", "%s", objection), err
}
