package topology

import (
	"context"
	"fmt"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/workloads"
)

// Redlock is a set of independent Redis nodes.
type Redlock struct {
	leaderless
	servers *Servers
	config  Config
}

// AwaitHealthy waits until every node accepts writes.
func (r *Redlock) AwaitHealthy(ctx context.Context, timeout time.Duration) error {
	for _, node := range r.servers.Of(workloads.RedlockNodes) {
		err := poll.Until(ctx, timeout, func() error {
			return r.servers.Redis(node).Set(ctx, r.config.Prefix+"healthy", 1, time.Second).Err()
		})
		if err != nil {
			return fmt.Errorf("%s does not accept writes: %w", node, err)
		}
	}
	return nil
}

// Locks returns the locks that a majority has. A node that does not answer has
// none.
func (r *Redlock) Locks(ctx context.Context) (Locks, error) {
	nodes := r.servers.Of(workloads.RedlockNodes)
	copies := map[int64]int{}
	all := Locks{}
	for _, node := range nodes {
		locks, err := r.LocksOn(ctx, node)
		if err != nil && ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		for order := range locks {
			if copies[order]++; copies[order] > len(nodes)/2 {
				all[order] = true
			}
		}
	}
	return all, nil
}

// LocksOn returns the locks on one node.
func (r *Redlock) LocksOn(ctx context.Context, node string) (Locks, error) {
	return r.servers.redisLocks(ctx, node, r.config)
}
