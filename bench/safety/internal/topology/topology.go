// Package topology observes the servers of a lock service during a trial: which
// one leads, whether all are healthy, and which locks they have. It takes no locks
// and bypasses every proxy.
//
// Each way to deploy a lock service implements Topology, and has a case in Open.
package topology

import (
	"context"
	"fmt"
	"time"

	"lockcost/env/poll"
	"lockcost/workloads"
)

// Topology is a running lock service. It is not safe for concurrent use.
type Topology interface {
	// Leader returns the name of the node that was last seen to be the primary or leader, or "" if there is none.
	Leader() string
	// AwaitHealthy waits until all servers are up and agree on the leader.
	AwaitHealthy(ctx context.Context, timeout time.Duration) error
	// Failovers counts the failovers or elections that have begun so far.
	Failovers(ctx context.Context) (int64, error)
	// Locks returns the locks that the service has.
	Locks(ctx context.Context) (Locks, error)
	Close()
}

// Open returns the Topology of the path's lock service, once that service is healthy.
func Open(ctx context.Context, servers *Servers) (Topology, error) {
	var t Topology
	var err error
	switch service := servers.path.Service(); service {
	case nil:
		return independent{servers: servers}, nil
	case workloads.RedlockNodes:
		t = independent{servers, servers.Of(service)}
		err = t.AwaitHealthy(ctx, SettleTimeout)
	case workloads.Redis:
		t, err = openReplicated(ctx, servers)
	default:
		t, err = openEnsemble(ctx, servers)
	}
	if err != nil {
		return nil, err
	}
	return t, nil
}

// independent is a set of Redis nodes that never fail over: those of Redlock, or none for a
// path without a lock service.
type independent struct {
	servers *Servers
	nodes   []string
}

func (independent) Leader() string                           { return "" }
func (independent) Failovers(context.Context) (int64, error) { return 0, nil }
func (independent) Close()                                   {}

// AwaitHealthy waits until every node accepts writes.
func (r independent) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	for _, node := range r.nodes {
		if err := poll.Until(ctx, timeout, func() error { return r.servers.write(ctx, node) }); err != nil {
			return fmt.Errorf("%s does not accept writes: %w", node, err)
		}
	}
	return nil
}

// Locks returns the locks that exist on a majority of the nodes. A node that does not answer counts as empty.
func (r independent) Locks(ctx context.Context) (Locks, error) {
	copies := map[int64]int{}
	all := Locks{}
	for _, node := range r.nodes {
		locks, _ := r.servers.Locks(ctx, node)
		for order := range locks {
			copies[order]++
			if copies[order] > len(r.nodes)/2 {
				all[order] = true
			}
		}
	}
	return all, context.Cause(ctx)
}
