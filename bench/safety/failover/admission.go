package failover

import (
	"context"

	"golang.org/x/sync/semaphore"

	"lockcost/env"
	"lockcost/workloads"
)

// resources are amounts of what parallel trials compete for, by these indexes.
type resources [3]int

const (
	cpuWeight         = iota // see cell.weight
	ledgerConnections        // to the ledger that all trials share
	openFiles                // of this process
)

// needs returns the most that a trial of the cell uses at a time.
func (c *cell) needs() resources {
	// Some scenarios run a third client in a process of its own. The spare files are for pipes, timers and monitors.
	const clients, spareConnections, spareFiles = 2, 4, 64
	s := c.settings()
	pool, _ := workloads.Path{}.PoolSize(new(env.Stack), s, env.KindLedger) // fails only within a budget
	connections := (clients+1)*pool + spareConnections
	lockServers := max(1, c.spec().RedlockNodes)
	if c.plan.cluster() {
		lockServers = max(lockServers, env.ClusterShards)
	}
	if s.LedgerRTT > 0 { // each connection has a timer
		pool *= 2
	}
	return resources{
		cpuWeight: c.weight(), ledgerConnections: connections,
		openFiles: clients*(pool+lockServers*s.Workers) + spareFiles,
	}
}

// freeConnections returns how many more connections the ledger accepts. It takes fewer than it was asked to if its own
// limit on open files is low.
func freeConnections(ctx context.Context, dsn string) (int, error) {
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return 0, err
	}
	defer db.Close()
	limit := db.Address.ReadLimit(ctx, db.DB)
	return limit.Max - limit.Used, nil
}

// An admission lets trials begin as long as they fit into some resources.
type admission struct {
	total resources
	free  [len(resources{})]*semaphore.Weighted
}

func newAdmission(total resources) *admission {
	a := &admission{total: total}
	for i := range total {
		a.total[i] = max(total[i], 1)
		a.free[i] = semaphore.NewWeighted(int64(a.total[i]))
	}
	return a
}

// admit waits until a trial fits, and returns the function to call when it has ended. One that needs more than there is
// runs alone. After an error, which is that of ctx, the admission must not be used again.
func (a *admission) admit(ctx context.Context, needs resources) (release func(), _ error) {
	for i, free := range a.free {
		needs[i] = min(needs[i], a.total[i])
		if err := free.Acquire(ctx, int64(needs[i])); err != nil {
			return nil, err
		}
	}
	return func() {
		for i, free := range a.free {
			free.Release(int64(needs[i]))
		}
	}, nil
}
