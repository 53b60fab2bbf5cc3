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

	"lockcost/bench/cost/internal/drivers"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/results/store"
)

// ErrIncomplete is matched by the error of RunDriver if any driver of the run has failed or is missing.
var ErrIncomplete = drivers.ErrIncomplete

// RunDriver is Run for one driver of a distributed run. It sends no load until all drivers have joined, and stops
// within seconds if one of them fails. last reports whether all others have ended and saved their records.
func (p Plan) RunDriver(ctx context.Context, stack *env.Stack, dir *store.Dir[latency.Record],
	watch func(experiment.Progress),
) (record *latency.Record, last bool, err error) {
	share := &p.Share
	settings, err := p.sharedSettings(stack)
	if err != nil {
		return nil, false, err
	}
	watch(experiment.Progress{Step: "waiting for the other drivers of " + share.Name})
	share.Group, err = drivers.Join(ctx, drivers.Options{
		Redis: stack.Redis, Name: share.Name, Number: share.Number, Count: share.Count, Settings: settings,
		StartTimeout: share.StartTimeout,
	})
	if err != nil {
		return nil, false, err
	}
	id := share.Group.ID()
	share.ID = hex.EncodeToString(id[:4])
	p.Seed = cmp.Or(p.Seed, binary.BigEndian.Uint64(id[4:]))

	watched, cancel := share.Group.Watch(ctx)
	defer cancel()
	record, err = p.Run(watched, stack, dir, nil, watch)
	if errors.Is(err, context.Canceled) {
		err = nil // Stop returns the reason
	}
	failure := share.Group.Stop(cmp.Or(ctx.Err(), err))
	if failure != nil && record != nil && record.Count() > 0 {
		record.Environment.Incidents = append(record.Environment.Incidents, failure.Error())
		failure = errors.Join(failure, dir.Save(record))
	}
	if err != nil && !errors.Is(failure, err) { // for example, the cleanup has failed after another driver did
		failure = errors.Join(failure, err)
	}
	return record, share.Group.Leave(), failure
}

// sharedSettings returns what must be the same for all drivers, by name.
func (p Plan) sharedSettings(stack *env.Stack) (map[string]string, error) {
	settings := p.describe(p.Stored()).Settings()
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
