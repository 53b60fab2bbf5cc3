// Package topology observes the servers of a lock service during a trial: which
// one leads, whether all are healthy, and which locks they have. It takes no locks
// and bypasses every proxy.
//
// Each way to deploy a lock service implements Topology, and has a case in Open.
package topology

import (
	"context"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/results"
	"lockcost/workloads"
)

// Topology is a running lock service. It is not safe for concurrent use.
type Topology interface {
	// Leader names the primary or leader as last observed; "" if there is none.
	Leader() string
	// AwaitHealthy waits until all servers are up and agree on the leader.
	AwaitHealthy(ctx context.Context, timeout time.Duration) error
	// Failovers counts the failovers or elections that have begun so far.
	Failovers(ctx context.Context) (int64, error)
	// Locks returns the locks that the service has.
	Locks(ctx context.Context) (Locks, error)
	// Blocker explains why acquisitions fail now.
	Blocker(ctx context.Context) results.Blocker
	Close()
}

// Locks is the set of orders that have a lock.
type Locks map[int64]bool

// Missing returns the orders that have no lock.
func (l Locks) Missing(orders []int64) (missing []int64) {
	for _, order := range orders {
		if !l[order] {
			missing = append(missing, order)
		}
	}
	return missing
}

// Config describes the locks to observe.
type Config struct {
	Path   workloads.Path
	Prefix string // of all keys
	Clock  history.Clock
	// MinReplicas makes a Redis primary reject writes unless a replica lags by at most a second.
	MinReplicas bool
}

const (
	// SettleTimeout is how long running servers may take to answer or agree.
	SettleTimeout = 5 * time.Second
	// RecoveryTimeout is how long servers may take to start or rejoin. ZooKeeper
	// needs seconds.
	RecoveryTimeout = 20 * time.Second
)

// Open configures the path's lock service and waits until it is healthy.
func Open(ctx context.Context, servers *Servers, c Config) (Topology, error) {
	switch c.Path.Service() {
	case nil:
		return none{}, nil
	case workloads.Redis:
		return openReplicated(ctx, servers, c)
	case workloads.RedlockNodes:
		r := &Redlock{servers: servers, config: c}
		return r, r.AwaitHealthy(ctx, SettleTimeout)
	}
	return openEnsemble(ctx, servers, c)
}

// leaderless implements the methods of a Topology that never fails over.
type leaderless struct{}

func (leaderless) Leader() string                           { return "" }
func (leaderless) Failovers(context.Context) (int64, error) { return 0, nil }
func (leaderless) Blocker(context.Context) results.Blocker  { return results.BlockedByError }
func (leaderless) Close()                                   {}

// none is the topology of a path without a lock service.
type none struct{ leaderless }

func (none) AwaitHealthy(context.Context, time.Duration) error { return nil }
func (none) Locks(context.Context) (Locks, error)              { return nil, nil }
