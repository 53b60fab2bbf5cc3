// Package topology observes the servers of a lock service during a trial: which
// one leads, whether all are healthy, and which locks they have. It takes no locks
// and bypasses every proxy.
//
// Each way to deploy a lock service implements Topology, and has a case in Open.
package topology

import (
	"context"
	"errors"
	"time"

	"lockcost/bench/internal/history"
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
	// Milestones returns when each stage of a failover was first reached after
	// a time.
	Milestones(afterNS int64) map[results.Timing]int64
	// Locks returns the locks that the service has, or ErrNoPrimary.
	Locks(ctx context.Context) (Locks, error)
	// Blocker explains why acquisitions fail now.
	Blocker(ctx context.Context) results.Blocker
	Close()
}

// ErrNoPrimary means that the primary is down and no replica was promoted.
var ErrNoPrimary = errors.New("there is no primary")

// Locks has the remaining TTL of each lock, by order.
type Locks map[int64]time.Duration

// Missing returns the orders that have no lock.
func (l Locks) Missing(orders []int64) (missing []int64) {
	for _, order := range orders {
		if _, ok := l[order]; !ok {
			missing = append(missing, order)
		}
	}
	return missing
}

// Config describes the locks to observe.
type Config struct {
	Path   workloads.Path
	Prefix string        // of all keys
	TTL    time.Duration // of locks and sessions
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

func (leaderless) Leader() string                            { return "" }
func (leaderless) Failovers(context.Context) (int64, error)  { return 0, nil }
func (leaderless) Milestones(int64) map[results.Timing]int64 { return nil }
func (leaderless) Blocker(context.Context) results.Blocker   { return results.BlockedByError }
func (leaderless) Close()                                    {}

// none is the topology of a path without a lock service.
type none struct{ leaderless }

func (none) AwaitHealthy(context.Context, time.Duration) error { return nil }
func (none) Locks(context.Context) (Locks, error)              { return nil, nil }
