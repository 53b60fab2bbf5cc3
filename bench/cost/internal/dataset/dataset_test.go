package dataset

import (
	"slices"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/workloads"
)

func TestDataset_RandomKeys(t *testing.T) {
	d := &Dataset{Hot: &HotKeys{keys: 10, share: 1}}
	collisions := 0
	for slot := range int64(10_000) {
		if d.Key(slot) == d.Key(slot+1) {
			collisions++
		}
	}
	if collisions < 900 || collisions > 1100 {
		t.Errorf("%d of 10,000 consecutive slots share a key, want about a tenth", collisions)
	}
	d.Slots = 10_000
	if live := slices.Collect(d.liveKeys()); len(live) != 10 {
		t.Errorf("got %d keys to remove, want 10", len(live))
	}
}

func TestDataset_SeedAhead(t *testing.T) {
	d := &Dataset{Plan: load.Plan{Rate: 1000, Timeout: time.Second}, orders: 7_000}
	if n := d.initialOrders(); n != 7_000 {
		t.Errorf("short run: initialOrders() = %d, want 7000", n)
	}
	d.orders = 7_200_000
	d.seeded = d.initialOrders()
	if d.seeded != 60_000 {
		t.Errorf("two-hour run: initialOrders() = %d, want 60000", d.seeded)
	}
	for since := time.Duration(0); since < 10*time.Minute; since += seedInterval {
		arrivals := d.ordersWithin(since)
		from, n := d.nextOrders(since)
		if from != d.seeded || n > 101 || from+n < arrivals+58_900 {
			t.Fatalf("after %v: %d orders from %d on, with %d seeded", since, n, from, d.seeded)
		}
		d.seeded = from + n
	}
	// After a ledger outage of two minutes, the orders of expired slots are skipped.
	from, n := d.nextOrders(12 * time.Minute)
	if from != 718_000 || n != 6_200 {
		t.Errorf("after an outage: %d orders from %d on", n, from)
	}
}

func TestDataset_DriversDoNotOverlap(t *testing.T) {
	const drivers, slots = 3, 200
	keys, orders := map[string]bool{}, map[int64]bool{}
	for index := range drivers {
		d := &Dataset{
			prefix: "k:", Slots: slots, Plan: load.Plan{Share: load.Share{Index: index, Count: drivers}},
			firstOrder: int64(index+1) * driverOrderStride,
		}
		removed := slices.Collect(d.liveKeys())
		for n := range int64(slots) {
			slot := d.Plan.Share.Slot(n)
			keys[d.Key(slot)], orders[d.Order(slot)] = true, true
			if !slices.Contains(removed, d.Key(slot)) {
				t.Errorf("%s is not removed", d.Key(slot))
			}
		}
	}
	if len(keys) != drivers*slots || len(orders) != drivers*slots {
		t.Errorf("got %d keys and %d orders, want %d of each", len(keys), len(orders), drivers*slots)
	}
}

func TestDataset_OrdersOnlyForWholeJobs(t *testing.T) {
	plan := load.Plan{Rate: 10_000, PartialRatio: 0.99, Seed: 3, Duration: 2 * time.Minute}
	n := &Namespace{Namespace: workloads.NewNamespace(&env.Stack{}, "", nil)}
	d := n.Allocate(plan, latency.EffectCharge)
	var whole int64
	for slot := range d.Slots {
		if plan.Partial(slot) {
			continue
		}
		if got := d.Order(slot); got != whole {
			t.Fatalf("whole job %d has the order %d", whole, got)
		}
		whole++
	}
	if d.orders != whole || whole < 11_000 || whole > 13_000 {
		t.Errorf("got %d orders for %d whole jobs, want about 12,000 of each", d.orders, whole)
	}
	d.seeded = d.initialOrders()
	for since := time.Duration(0); since < plan.Duration; since += seedInterval {
		from, count := d.nextOrders(since)
		if count > 0 {
			d.seeded = from + count
		}
		if needed := d.ordersWithin(since + seedAhead/2); d.seeded < needed || d.seeded > whole {
			t.Fatalf("after %v: %d orders are written, want %d to %d", since, d.seeded, needed, whole)
		}
	}
}
