package cost

import (
	"strings"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/results"
	"lockcost/workloads"
)

func shardPlan(number, count int) Plan {
	p := DefaultPlan()
	p.Paths = []workloads.Path{}
	p.Seed = 1
	p.Shard = Shard{Number: number, Count: count, StartAt: time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)}
	return p
}

func TestShard_SharedSchedule(t *testing.T) {
	first, last := shardPlan(1, 3), shardPlan(3, 3)
	times := &shardSchedule{next: first.Shard.StartAt, gap: 7 * time.Second}
	for turn := range 3 {
		got := times.reserve(load.Plan{Warmup: time.Second, Duration: 2 * time.Second})
		if want := first.Shard.StartAt.Add(time.Duration(turn) * 10 * time.Second); !got.Equal(want) {
			t.Errorf("schedule %d begins at %v, want %v", turn, got, want)
		}
	}
	place, err := first.sharedID()
	same, _ := last.sharedID()
	last.TTL++
	other, _ := last.sharedID()
	if err != nil || place != same || place == other {
		t.Errorf("keys and tables are named %x, %x, and with another plan %x: %v", place, same, other, err)
	}
}

func TestShard_MissedStart(t *testing.T) {
	var p load.Plan
	p.Start = time.Now().Add(time.Hour)
	if run := missedRun(p, 0); run != nil {
		t.Errorf("an hour before: got %+v, want nil", run)
	}
	p.Start = time.Now().Add(-time.Second)
	run := missedRun(p, 0)
	if run == nil || run.Verdict != results.Invalid || !strings.Contains(run.Reasons[0], "--start-at") {
		t.Errorf("a second after: got %+v, want an invalid run that names --start-at", run)
	}
}
