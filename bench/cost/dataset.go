package cost

import (
	"context"
	"iter"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/load"
	"lockcost/workloads/ledger"
)

// dataset maps the slots of one schedule to lock keys and orders.
type dataset struct {
	plan       load.Plan
	ttl        time.Duration
	prefix     string // of the keys
	slots      int64
	distinct   int64 // number of keys; 0 for a new one in each slot
	persistent bool  // a lock library may keep keys for longer than ttl

	tables     *ledger.Tables // nil if no order is charged
	hot        bool           // each key has one order
	firstOrder int64
	orders     int64
	seeded     int64 // how many of the orders the ledger has
}

// keyIndex hashes a slot to a key. Round-robin keys would hardly ever collide.
func (d *dataset) keyIndex(slot int64) int64 {
	if d.distinct == 0 {
		return slot
	}
	return int64(rand.NewPCG(d.plan.Seed, uint64(slot)).Uint64() % uint64(d.distinct))
}

func (d *dataset) key(slot int64) string { return d.keyAt(d.keyIndex(slot)) }

func (d *dataset) keyAt(n int64) string {
	buffer := append(make([]byte, 0, 64), d.prefix...)
	return string(strconv.AppendInt(buffer, n, 10))
}

func (d *dataset) order(slot int64) int64 {
	if d.hot {
		return d.firstOrder + d.keyIndex(slot)
	}
	return d.firstOrder + d.plan.Shard.Nth(slot)
}

// liveKeys yields the keys that may still exist. Those of older slots have expired.
func (d *dataset) liveKeys() iter.Seq[string] {
	return func(yield func(string) bool) {
		live := 2*int64(d.plan.Rate*(d.ttl+d.plan.Hold+d.plan.Timeout).Seconds()) + minSeedRows // a generous estimate
		if d.persistent {
			live = d.slots
		}
		first, end := max(0, d.slots-live), d.slots
		key := func(i int64) string { return d.key(d.plan.Shard.Slot(i)) }
		if d.distinct > 0 && d.distinct <= end-first {
			first = 0
			end = d.distinct
			key = d.keyAt
		}
		for i := first; i < end; i++ {
			if !yield(key(i)) {
				return
			}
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
	seedBatchDivisor = 10 // a tenth of the missing orders at a time, because there are many after an outage
)

// arrivalsWithin returns how many of this driver's operations start within t.
func (d *dataset) arrivalsWithin(t time.Duration) int64 {
	return int64(d.plan.Rate / float64(max(d.plan.Shard.Count, 1)) * t.Seconds())
}

func (d *dataset) initialOrders() int64 {
	if d.hot {
		return d.orders
	}
	return min(d.orders, max(minSeedRows, d.arrivalsWithin(seedAhead)))
}

// seed writes the first orders. It must precede any operation.
func (d *dataset) seed(ctx context.Context) error {
	if d.tables == nil {
		return nil
	}
	d.seeded = d.initialOrders()
	return d.tables.Seed(ctx, d.firstOrder, int(d.seeded))
}

// seedInBackground writes the remaining orders in time, until stop is called. It retries a batch that
// fails. An operation fails only if its order is still missing when it starts.
func (d *dataset) seedInBackground(ctx context.Context) (stop func()) {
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

// nextOrders returns the batch to write now. It skips orders whose operations have
// already timed out.
func (d *dataset) nextOrders(elapsed time.Duration) (from, n int64) {
	from = max(d.seeded, d.arrivalsWithin(elapsed-2*d.plan.Timeout-d.plan.Hold))
	missing := d.arrivalsWithin(elapsed+seedAhead) - from
	return from, min((missing+seedBatchDivisor-1)/seedBatchDivisor, d.orders-from)
}

// auditPerOrder is how long the ledger may take to check one order.
const auditPerOrder = 20 * time.Microsecond

// audit counts the orders with more than one charge, and how many of the jobs that were
// reported done in the window left none. It runs even if ctx is done.
func (d *dataset) audit(ctx context.Context, done int64) (duplicated, missing int64, err error) {
	if d.tables == nil {
		return 0, 0, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout+time.Duration(d.orders)*auditPerOrder)
	defer cancel()
	var skip int64
	if !d.hot { // hot orders are charged in the warm-up
		skip = load.WarmupSlots(d.plan)
	}
	found, err := d.tables.Audit(ctx, d.firstOrder+skip, int(d.orders-skip))
	if err != nil || d.hot {
		return found.Duplicated, 0, err
	}
	return found.Duplicated, max(done-found.Orders, 0), nil
}

// cleanupTimeout is how long removing keys and tables may take, also after Ctrl-C.
const cleanupTimeout = 30 * time.Second
