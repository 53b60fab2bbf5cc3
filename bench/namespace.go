package bench

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock/redis"
)

// namespace is the keys and tables that lockcost owns on a stack.
type namespace struct {
	name      string
	tables    *ledger.Tables // nil without a ledger
	nextOrder int64
	datasets  []*dataset
}

// nameBytes is the length of a namespace's ID.
const nameBytes = 4

// newNamespace creates a namespace with a random name.
func newNamespace(ctx context.Context, plan Plan, stack *env.Stack) (n *namespace, err error) {
	var id [nameBytes]byte
	rand.Read(id[:]) // never fails
	n = &namespace{name: hex.EncodeToString(id[:])}
	if plan.Ledger {
		n.tables, err = ledger.CreateTables(ctx, stack.Ledger, n.settings(plan).Tables)
	}
	return n, err
}

// settings returns the plan's settings with the namespace's prefixes.
func (n *namespace) settings(plan Plan) workloads.Settings {
	s := plan.settings()
	s.Prefix = "lockcost:" + n.name + ":"
	s.Tables = "lockcost_" + n.name + "_"
	return s
}

// allocate reserves new keys and orders for a schedule. Drivers that share a namespace
// get the same keys and hot orders by calling it in the same order.
func (n *namespace) allocate(plan Plan, schedule load.Plan, effect results.Effect) *dataset {
	number := len(n.datasets)
	d := &dataset{
		plan: schedule, ttl: plan.TTL, slots: load.Slots(schedule),
		prefix:   fmt.Sprintf("%s%d:", n.settings(plan).Prefix, number),
		distinct: int64(max(plan.Keys, plan.Orders)),
	}
	n.datasets = append(n.datasets, d)
	if effect != results.EffectCharge {
		return d
	}
	d.tables = n.tables
	d.hot = plan.Orders > 0
	if d.hot {
		d.firstOrder, d.orders = int64(number)*maxDistinct, d.distinct
	} else {
		d.firstOrder, d.orders = n.nextOrder, d.slots
		n.nextOrder += d.orders
	}
	return d
}

// remove deletes the keys and tables. On servers that lockcost started it only closes
// its connection, because the servers are removed too.
func (n *namespace) remove(ctx context.Context, plan Plan, stack *env.Stack) (err error) {
	if stack.Owned {
		return n.tables.Close()
	}
	settings := n.settings(plan)
	if n.tables != nil {
		if err = n.tables.Drop(ctx); err != nil {
			err = fmt.Errorf("removing the tables %s*: %w", settings.Tables, err)
		}
	}
	if !slices.ContainsFunc(n.datasets, func(d *dataset) bool { return d.used }) {
		return err
	}
	if removeErr := workloads.Remove(ctx, stack, settings, plan.services(), n.keys(settings.Prefix)); removeErr != nil {
		err = errors.Join(err, fmt.Errorf("removing the keys %s*, which expire in %v: %w",
			settings.Prefix, plan.TTL, removeErr))
	}
	return err
}

// keys yields the keys that may still exist.
func (n *namespace) keys(prefix string) iter.Seq[string] {
	return func(yield func(string) bool) {
		if !yield(redis.CounterKey(prefix)) {
			return
		}
		for _, d := range n.datasets {
			for key := range d.liveKeys() {
				if !yield(key) {
					return
				}
			}
		}
	}
}
