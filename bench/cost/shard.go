package cost

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/units"
)

// Shard is one driver's share of a distributed load. The drivers are separate processes
// that do not communicate: each derives the same timetable from the same plan. The zero
// Shard is the whole load.
type Shard struct {
	Number, Count int           // Number starts at 1
	StartAt       time.Time     // when the first run's warm-up begins
	Gap           time.Duration // from the end of a run's window to the next run; 0 for DefaultGap
}

// These values estimate how long the work between two runs takes.
const (
	setupTime   = 5 * time.Second // to audit the ledger and open sessions
	seedingPerS = 20_000          // orders written to the ledger per second
	startupTime = time.Second     // to read the servers' counters and start workers
)

// DefaultGap returns the default pause between two runs of several drivers. It is long enough to let operations
// end, open sessions and write the next orders.
func (p Plan) DefaultGap() time.Duration {
	gap := setupTime + p.OpTimeout + p.Hold
	if p.Ledger {
		gap += time.Duration(p.Rate * (p.Warmup + p.Duration).Seconds() / seedingPerS * float64(time.Second))
	}
	return time.Duration(math.Ceil(gap.Seconds())) * time.Second
}

func (s Shard) toLoad() load.Shard {
	if s.Count == 0 {
		return load.Shard{}
	}
	return load.Shard{Index: s.Number - 1, Count: s.Count}
}

// shardSchedule gives each schedule the same start time on every driver.
type shardSchedule struct {
	next time.Time
	gap  time.Duration
}

// reserve returns the start time for the next schedule, and advances t past it. If t is nil, it returns the
// zero time, because a single driver begins as soon as it is ready.
func (t *shardSchedule) reserve(schedule load.Plan) time.Time {
	if t == nil {
		return time.Time{}
	}
	start := t.next
	t.next = start.Add(schedule.Warmup + schedule.Duration + t.gap)
	return start
}

// missedRun returns a run that is marked as invalid if this driver is too late to start at p.Start, and nil
// otherwise. A missed run is not repeated, because the other drivers have already begun it.
func missedRun(p load.Plan, round int) *results.Run {
	start := p.Start
	remaining := time.Until(start.Add(-startupTime / 2))
	if start.IsZero() || remaining >= 0 {
		return nil
	}
	return &results.Run{
		Round: round, Interleaved: 1, StartedAt: start.Add(p.Warmup).UTC(), Verdict: results.Invalid,
		Errors: map[string]int64{}, Spans: map[results.SpanName]results.Span{},
		Reasons: []string{fmt.Sprintf("this driver was ready %s too late for the run, and skipped it: "+
			"use a later --start-at or a longer --gap",
			units.Duration(int64(-remaining)))},
	}
}

// awaitShards waits until just before start, when all drivers begin the run. It returns the offset between this
// driver's clock and that of Redis, or nil if there is only one driver.
func awaitShards(ctx context.Context, stack *env.Stack, start time.Time) (*results.Clock, error) {
	if start.IsZero() {
		return nil, nil
	}
	offset, uncertainty, err := env.ClockOffset(ctx, stack.Redis)
	if err != nil {
		return nil, err
	}

	return &results.Clock{OffsetNS: int64(offset), UncertaintyNS: int64(uncertainty)},
		poll.Sleep(ctx, time.Until(start.Add(-startupTime)))
}

// sharedID returns the ID of the namespace that the drivers share. It is a hash of the plan, so that only
// drivers with the same plan share keys and tables.
func (p Plan) sharedID() (id string, err error) {
	plan := p.record()
	plan.Shard = 0
	text, err := json.Marshal(plan)
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:4]), err
}
