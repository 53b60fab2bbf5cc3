package cost

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"lockcost/bench/cost/internal/drivers"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results/latency"
	"lockcost/results/store"
	"lockcost/results/units"
)

// Share is one driver's part in a distributed run, in which several processes generate one load. The zero Share is
// the whole load.
type Share struct {
	Number, Count int    // Number starts at 1
	Name          string // of the run; its drivers find each other by it
	// StartTimeout is how long to wait for the other drivers to start.
	StartTimeout time.Duration

	id    string         // eight hex digits that identify the run; set by RunDriver
	group *drivers.Group // likewise
}

// ErrIncomplete is matched by the error of RunDriver if any driver of the run has failed or is missing.
var ErrIncomplete = drivers.ErrIncomplete

// RunDriver is Run for one driver of a distributed run. It sends no load until all drivers have joined, and stops
// within seconds if one of them fails. last reports whether all others have ended and saved their records.
func RunDriver(ctx context.Context, plan Plan, stack *env.Stack, dir *store.Dir[latency.Record],
	watch func(experiment.Progress),
) (record *latency.Record, last bool, err error) {
	share := &plan.Share
	settings, err := plan.sharedSettings(stack)
	if err != nil {
		return nil, false, err
	}
	watch(experiment.Progress{Step: "waiting for the other drivers of " + share.Name})
	share.group, err = drivers.Join(ctx, drivers.Options{
		Redis: stack.Redis, Name: share.Name, Number: share.Number, Count: share.Count, Settings: settings,
		StartTimeout: share.StartTimeout,
	})
	if err != nil {
		return nil, false, err
	}
	id := share.group.ID()
	share.id = hex.EncodeToString(id[:4])
	plan.Seed = cmp.Or(plan.Seed, binary.BigEndian.Uint64(id[4:]))

	watched, cancel := share.group.Watch(ctx)
	defer cancel()
	record, err = Run(watched, plan, stack, dir, nil, watch)
	if errors.Is(err, context.Canceled) {
		err = nil // Stop returns the reason
	}
	failure := share.group.Stop(cmp.Or(ctx.Err(), err))
	if failure != nil && record != nil && record.Count() > 0 {
		record.Environment.Incidents = append(record.Environment.Incidents, failure.Error())
		failure = errors.Join(failure, dir.Save(record))
	}
	if err != nil && !errors.Is(failure, err) { // for example, the cleanup has failed after another driver did
		failure = errors.Join(failure, err)
	}
	return record, share.group.Leave(), failure
}

// sharedSettings returns what must be the same for all drivers, by name.
func (p Plan) sharedSettings(stack *env.Stack) (map[string]string, error) {
	settings := p.record().Settings()
	delete(settings, "driver")
	settings["version of lockcost"] = experiment.Revision()
	settings["architecture"] = runtime.GOARCH // the last digit of random arrival times depends on it
	settings["whether Redis runs their scripts"] = fmt.Sprint(stack.Redis.Supports(env.CmdEval))
	for _, path := range p.Paths {
		client := path.Client()
		if client == nil {
			continue
		}
		config, err := os.ReadFile(cmp.Or(client.Config, os.DevNull))
		if err != nil {
			return nil, err
		}
		sum := sha256.Sum256(fmt.Append(config, client.Command)) // both may contain passwords
		settings["the checksum of the configuration of "+client.Name] = hex.EncodeToString(sum[:4])
	}
	return settings, nil
}

// stop waits until no other driver uses the keys and tables any more. err is why this driver has ended early, if it
// has.
func (s Share) stop(err error) {
	if s.group != nil {
		_ = s.group.Stop(err) // RunDriver reports it
	}
}

const (
	// startDelay is the time from when the last driver is ready for a schedule until all of them start it.
	startDelay = 2 * time.Second
	// startupTime is how long a driver may need to read the servers' counters and start its workers.
	startupTime = time.Second
)

// awaitStart waits until all drivers are ready for the next schedule, and until it is nearly time to start it. It
// returns the start time, which is zero for a single driver, because that starts as soon as it is ready.
func (s Share) awaitStart(ctx context.Context) (time.Time, error) {
	if s.group == nil {
		return time.Time{}, nil
	}
	ready, err := s.group.Ready(ctx)
	start := ready.Add(startDelay)
	if err == nil {
		err = poll.Sleep(ctx, time.Until(start.Add(-startupTime)))
	}
	if late := time.Since(start); err == nil && late > 0 {
		err = fmt.Errorf("it was stalled, and missed the common start of a round by %s", units.Duration(int64(late)))
	}
	return start, err
}

// together calls try on all drivers at the same time. refusal is not nil for any of them if it has failed for one.
func (s Share) together(ctx context.Context, try func() error) (refusal, err error) {
	if s.group == nil {
		return try(), nil
	}
	if _, err := s.group.Ready(ctx); err != nil {
		return nil, err
	}
	var objection string
	if err := try(); err != nil {
		objection = err.Error()
	}
	objection, err = s.group.Agree(ctx, objection)
	return experiment.ErrorIf(objection != "", "%s", objection), err
}

func (s Share) toLoad() load.Share {
	if s.Count == 0 {
		return load.Share{}
	}
	return load.Share{Index: s.Number - 1, Count: s.Count}
}
