// Package dataset gives each schedule of a cost measurement its own lock keys and orders. It writes
// the orders to the ledger, audits them afterwards, and removes everything at the end.
package dataset

import (
	"context"
	"iter"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"lockcost/bench/load"
	"lockcost/env/poll"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads/ledger"
)

// Dataset maps the slots of one schedule to lock keys and orders.
type Dataset struct {
	Plan       load.Plan
	TTL        time.Duration
	prefix     string // the prefix of the lock keys
	Slots      int64
	Hot        *HotKeys // nil if each slot has a key of its own
	persistent bool     // a lock library may keep keys for longer than TTL

	tables     *ledger.Tables // nil if no order is charged
	whole      wholeJobs
	firstOrder int64
	orders     int64
	seeded     int64    // how many of the orders the ledger has
	charged    int64    // how many orders of the measured window had a charge at the last audit
	Paths      []string // the labels of the paths that charged the orders
}

// HotKeys are the keys that the jobs of a schedule compete for.
type HotKeys struct {
	keys         int
	share        float64
	Timeout      time.Duration // how long a job waits for its key
	FirstAccount int64
	epoch        time.Time       // the times of turns count from here
	Turns        []analysis.Turn // the times and result of each job, indexed by slot
}

// Now returns the time since h was created. The timestamps in h.Turns are taken from this clock.
func (h *HotKeys) Now() time.Duration { return time.Since(h.epoch) }

// Record computes the contention for the hot keys from h.Turns, and stores it in run. Call it once, after the
// schedule has ended.
func (h *HotKeys) Record(round *latency.Round, r *load.Recording) {
	// Drop the turns of the jobs that never started.
	turns := slices.DeleteFunc(h.Turns, func(t analysis.Turn) bool { return t.Ended == 0 })
	start := r.WindowStart.Sub(h.epoch)
	for i := range turns {
		t := &turns[i]
		t.Arrived, t.Waited, t.Ended = t.Arrived-start, t.Waited-start, t.Ended-start
	}
	analysis.SetContention(round, turns, h.keys, r.Window, h.Timeout)
	h.Turns = nil
}

// HotKey returns the number of the slot's hot key, from 1, or 0 if the slot has a key of its own. The choice is
// random, because jobs would hardly ever collide if they used the keys in rotation.
func (d *Dataset) HotKey(slot int64) int64 {
	if d.Hot == nil {
		return 0
	}
	random := rand.New(rand.NewPCG(d.Plan.Seed, uint64(slot)))
	if random.Float64() >= d.Hot.share {
		return 0
	}
	return 1 + random.Int64N(int64(d.Hot.keys))
}

// Key returns the name of the slot's lock.
func (d *Dataset) Key(slot int64) string {
	key := append(make([]byte, 0, 64), d.prefix...)
	if n := d.HotKey(slot); n > 0 {
		key, slot = append(key, "hot:"...), n
	}
	return string(strconv.AppendInt(key, slot, 10))
}

// Order returns the ID of the slot's order. Only the slot of a whole job has one.
func (d *Dataset) Order(slot int64) int64 {
	return d.firstOrder + d.whole.among(d.Plan.Share.Nth(slot))
}

// HasOrders reports whether the jobs charge orders in a ledger.
func (d *Dataset) HasOrders() bool { return d.tables != nil }

// liveKeys yields the keys that may still exist. Those of older slots have expired.
func (d *Dataset) liveKeys() iter.Seq[string] {
	return func(yield func(string) bool) {
		live := 2*int64(d.Plan.Rate*(d.TTL+d.Plan.Hold+d.Plan.Timeout).Seconds()) + minSeedRows // a generous estimate
		if d.persistent {
			live = d.Slots
		}
		hot := map[int64]bool{}
		for i := max(0, d.Slots-live); i < d.Slots; i++ {
			slot := d.Plan.Share.Slot(i)
			n := d.HotKey(slot)
			if !hot[n] && !yield(d.Key(slot)) {
				return
			}
			hot[n] = n > 0
		}
	}
}

// Only the first minute's orders are written before a schedule. The rest follow while it
// runs, a minute ahead, which adds about 1 % to its writes. Writing all of them first would
// take minutes and gigabytes, and the ledger would still be flushing when the load begins.
const (
	seedAhead        = time.Minute
	minSeedRows      = 10_000
	seedInterval     = 100 * time.Millisecond
	seedBatchDivisor = 10 // a batch has a tenth of the missing orders, because an outage can leave many missing
)

// ordersWithin returns how many of this driver's whole jobs start within t.
func (d *Dataset) ordersWithin(t time.Duration) int64 {
	return d.whole.among(int64(d.Plan.Rate / float64(max(d.Plan.Share.Count, 1)) * t.Seconds()))
}

func (d *Dataset) initialOrders() int64 {
	return min(d.orders, max(minSeedRows, d.ordersWithin(seedAhead)))
}

// Seed writes the accounts and the first orders. It must precede any operation.
func (d *Dataset) Seed(ctx context.Context) error {
	if d.tables == nil {
		return nil
	}
	if d.Hot != nil {
		if err := d.tables.SeedAccounts(ctx, d.Hot.FirstAccount, d.Hot.keys); err != nil {
			return err
		}
	}
	d.seeded = d.initialOrders()
	return d.tables.Seed(ctx, d.firstOrder, int(d.seeded))
}

// SeedInBackground writes the remaining orders to the ledger about a minute before they are needed, until
// stop is called. It retries a batch that fails. Such a failure affects an operation only if its order is
// still missing when it starts.
func (d *Dataset) SeedInBackground(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	wg.Go(func() {
		start := time.Now()
		for d.seeded < d.orders && poll.Sleep(ctx, seedInterval) == nil {
			from, n := d.nextOrders(time.Since(start))
			if n > 0 && d.tables.SeedMissing(ctx, d.firstOrder+from, int(n)) == nil {
				d.seeded = from + n
			}
		}
	})
	return func() {
		cancel()
		wg.Wait()
	}
}

// nextOrders returns the batch of orders to write now, as an offset from d.firstOrder and a count. It skips
// orders whose operations have already timed out.
func (d *Dataset) nextOrders(elapsed time.Duration) (from, n int64) {
	from = max(d.seeded, d.ordersWithin(elapsed-2*d.Plan.Timeout-d.Plan.Hold))
	missing := d.ordersWithin(elapsed+seedAhead) - from
	return from, min((missing+seedBatchDivisor-1)/seedBatchDivisor, d.orders-from)
}

// auditPerOrder is how long the ledger may take to check one order.
const auditPerOrder = 20 * time.Microsecond

// CleanupTimeout is how long the work that follows a schedule may take, also after Ctrl-C.
const CleanupTimeout = 30 * time.Second

// Audit counts three kinds of wrong data in the ledger: orders with more than one charge, lost updates of
// accounts, and missing charges. To find the last, it compares the number of charged orders with done, the
// number of jobs that reported success in the measured window. It runs even if ctx is canceled.
func (d *Dataset) Audit(ctx context.Context, done int64) (wrong map[latency.AnomalyKind]int64, err error) {
	if d.tables == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), CleanupTimeout+time.Duration(d.orders)*auditPerOrder)
	defer cancel()
	skip := d.whole.among(load.WarmupSlots(d.Plan))
	found, err := d.tables.Audit(ctx, d.firstOrder+skip, int(d.orders-skip))
	if err != nil {
		return nil, err
	}
	d.charged = found.Orders
	wrong = map[latency.AnomalyKind]int64{
		latency.DuplicateCharge: found.Duplicated, latency.MissingCharge: max(done-found.Orders, 0),
	}
	if d.Hot != nil {
		wrong[latency.LostUpdate], err = d.tables.LostUpdates(ctx, d.Hot.FirstAccount, d.Hot.keys)
	}
	return wrong, err
}
