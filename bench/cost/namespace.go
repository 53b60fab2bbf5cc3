package cost

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/workloads"
)

// namespace divides a workloads.Namespace into datasets.
type namespace struct {
	*workloads.Namespace
	nextOrder, accounts int64
	datasets            []*dataset
	incidents           []string // not yet in the record
}

// newNamespace creates the tables of a private namespace, or with a sharedID those that no
// other driver has created yet.
func newNamespace(ctx context.Context, plan Plan, stack *env.Stack, sharedID string) (n *namespace, err error) {
	n = &namespace{Namespace: workloads.NewNamespace(stack, sharedID, plan.withControl())}
	if sharedID != "" {
		n.nextOrder = int64(plan.Shard.Number) * shardOrderStride
	}
	if plan.Ledger {
		if err := n.CreateTables(ctx, sharedID != ""); err != nil {
			return nil, errors.Join(err, n.remove(ctx))
		}
	}
	return n, nil
}

// settings returns the plan's settings with the namespace's prefixes.
func (n *namespace) settings(plan Plan) workloads.Settings {
	s := plan.settings()
	s.Prefix = n.KeyPrefix()
	s.Tables = n.TablePrefix()
	s.Clients = &n.Clients
	return s
}

// allocate reserves new keys and orders for a schedule. Drivers that share a namespace
// get the same keys by calling it in the same order.
func (n *namespace) allocate(plan Plan, schedule load.Plan, effect results.Effect) *dataset {
	number := len(n.datasets)
	d := &dataset{
		plan: schedule, ttl: plan.TTL, slots: load.Slots(schedule),
		prefix:     fmt.Sprintf("%s%d:", n.KeyPrefix(), number),
		persistent: plan.hasClients(),
	}
	n.datasets = append(n.datasets, d)
	if effect == results.EffectCharge {
		d.tables, d.firstOrder, d.orders = n.Tables, n.nextOrder, d.slots
		n.nextOrder += d.orders
	}
	return d
}

// heat gives a dataset the plan's hot keys, with new accounts.
func (n *namespace) heat(d *dataset, plan Plan) {
	d.hot = &hotKeys{
		keys: plan.Keys, share: plan.HotShare, timeout: plan.AcquireTimeout, firstAccount: n.accounts + 1,
		epoch: time.Now(), turns: make([]analysis.Turn, d.slots),
	}
	n.accounts += int64(plan.Keys)
}

// locks yields the names of the locks that may have left keys.
func (n *namespace) locks(yield func(string) bool) {
	for _, d := range n.datasets {
		for key := range d.liveKeys() {
			if !yield(key) {
				return
			}
		}
	}
}

// checkLedger notes a failover of the ledger. It returns the charges of earlier schedules that were
// lost in it, because a replica may lag by more than one.
func (n *namespace) checkLedger(ctx context.Context) (lost []results.Anomaly, err error) {
	incidents := n.LedgerFailover(ctx)
	n.incidents = append(n.incidents, incidents...)
	for _, d := range n.datasets {
		if incidents == nil || d.charged == 0 {
			continue
		}
		wrong, err := d.audit(ctx, d.charged)
		if err != nil {
			return lost, err
		}
		if count := wrong[results.MissingCharge]; count > 0 {
			lost = append(lost, results.Anomaly{Kind: results.MissingCharge, Count: count, Paths: d.paths})
		}
	}
	return lost, nil
}

// remove deletes the keys and tables, even if ctx is canceled.
func (n *namespace) remove(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	return n.Close(ctx, n.locks)
}
