package dataset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads"
)

// Options configure a Namespace.
type Options struct {
	Paths  []workloads.Path
	TTL    time.Duration // the TTL of the locks
	Ledger bool          // whether to create tables
	// SharedID, if set, names a namespace that several drivers share. Driver is then the number of
	// this one, from 1.
	SharedID string
	Driver   int
}

// driverOrderStride is the distance between the ranges of order IDs that different drivers use in shared tables.
// Each driver's range begins at its number times this value.
const driverOrderStride = 1 << 40

// Namespace holds the lock keys and ledger tables of a measurement. It gives each schedule a Dataset, which
// has its own key prefix and its own range of orders.
type Namespace struct {
	*workloads.Namespace
	Incidents []string // failovers of the ledger and failed cleanups that have not been reported yet

	options             Options
	nextOrder, accounts int64
	datasets            []*Dataset
}

// NewNamespace returns a namespace and, if o.Ledger is set, creates its tables. In a shared namespace, it
// creates only those that no other driver has created yet.
func NewNamespace(ctx context.Context, stack *env.Stack, o Options) (*Namespace, error) {
	n := &Namespace{Namespace: workloads.NewNamespace(stack, o.SharedID, o.Paths), options: o}
	if o.SharedID != "" {
		n.nextOrder = int64(o.Driver) * driverOrderStride
	}
	if o.Ledger {
		if err := n.CreateTables(ctx, o.SharedID != ""); err != nil {
			return nil, errors.Join(err, n.Remove(ctx))
		}
	}
	return n, nil
}

// Allocate reserves new keys and orders for a schedule. Drivers that share a namespace
// get the same keys by calling it in the same order.
func (n *Namespace) Allocate(schedule load.Plan, effect latency.Effect) *Dataset {
	number := len(n.datasets)
	d := &Dataset{
		Plan: schedule, TTL: n.options.TTL, Slots: load.Slots(schedule),
		prefix:     fmt.Sprintf("%s%d:", n.KeyPrefix(), number),
		persistent: slices.ContainsFunc(n.options.Paths, func(p workloads.Path) bool { return p.Client() != nil }),
	}
	n.datasets = append(n.datasets, d)
	if effect == latency.EffectCharge {
		d.whole = findWholeJobs(schedule, d.Slots)
		d.tables, d.firstOrder, d.orders = n.Tables, n.nextOrder, d.whole.among(d.Slots)
		n.nextOrder += d.orders
	}
	return d
}

// Heat gives a dataset hot keys, each of which protects a new account. The given share of the dataset's jobs
// compete for these keys, and wait for at most timeout.
func (n *Namespace) Heat(d *Dataset, keys int, share float64, timeout time.Duration) {
	d.Hot = &HotKeys{
		keys: keys, share: share, Timeout: timeout, FirstAccount: n.accounts + 1,
		epoch: time.Now(), Turns: make([]analysis.Turn, d.Slots),
	}
	n.accounts += int64(keys)
}

// locks yields the names of the locks whose keys may still exist on the servers.
func (n *Namespace) locks(yield func(string) bool) {
	for _, d := range n.datasets {
		for key := range d.liveKeys() {
			if !yield(key) {
				return
			}
		}
	}
}

// CheckLedger checks whether the ledger has failed over, and if so adds that to n.Incidents. It then audits the
// earlier schedules again and returns the charges that they have lost, because the promoted replica may have
// lagged by more than one schedule.
func (n *Namespace) CheckLedger(ctx context.Context) (lost []latency.Anomaly, err error) {
	incidents := n.LedgerFailover(ctx)
	n.Incidents = append(n.Incidents, incidents...)
	for _, d := range n.datasets {
		if incidents == nil || d.charged == 0 {
			continue
		}
		wrong, err := d.Audit(ctx, d.charged)
		if err != nil {
			return lost, err
		}
		if count := wrong[latency.MissingCharge]; count > 0 {
			lost = append(lost, latency.Anomaly{Kind: latency.MissingCharge, Count: count, Paths: d.Paths})
		}
	}
	return lost, nil
}

// Remove deletes the keys and tables, even if ctx is canceled.
func (n *Namespace) Remove(ctx context.Context) error {
	return n.Close(ctx, n.locks)
}
