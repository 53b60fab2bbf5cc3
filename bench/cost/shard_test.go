package cost

import (
	"slices"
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

// Fresh keys and orders are disjoint between drivers; hot ones are shared.
func TestShard_KeysAndOrders(t *testing.T) {
	const drivers, slots = 3, 20
	for _, c := range []struct {
		name     string
		distinct int64
		hot      bool
		keys     int // of all drivers
		orders   int
	}{
		{"fresh", 0, false, drivers * slots, drivers * slots},
		{"five keys", 5, false, 5, drivers * slots},
		{"five hot orders", 5, true, 5, 5},
		{"more keys than operations", 1_000_000, false, drivers * slots, drivers * slots},
	} {
		var keys []string
		var orders []int64
		for index := range drivers {
			first := int64(index+1) * shardOrderStride
			if c.hot {
				first = 0
			}
			one := &dataset{prefix: "k:", slots: slots, plan: load.Plan{Shard: load.Shard{Index: index, Count: drivers}},
				distinct: c.distinct, hot: c.hot, firstOrder: first}
			removed := slices.Collect(one.liveKeys())
			for n := range int64(slots) {
				slot := one.plan.Shard.Slot(n)
				keys, orders = append(keys, one.key(slot)), append(orders, one.order(slot))
				if !slices.Contains(removed, one.key(slot)) {
					t.Errorf("%s: %s is not removed", c.name, one.key(slot))
				}
			}
		}
		slices.Sort(keys)
		slices.Sort(orders)
		if k, o := len(slices.Compact(keys)), len(slices.Compact(orders)); k != c.keys || o != c.orders {
			t.Errorf("%s: %d keys and %d orders, want %d and %d", c.name, k, o, c.keys, c.orders)
		}
	}
}
