package failover

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/internal/client"
	"lockcost/bench/safety/internal/topology"
	"lockcost/env/poll"
)

// A fault must last until the clients have reached a decision, that is, until they have granted or refused the
// locks that were requested during it. How long they take depends on their settings. For example, Redisson with
// checkLockSyncedSlaves: false waits for slavesSyncTimeout, and then grants a lock that no replica has. So the
// steps in this file watch the clients instead of waiting for a fixed time.

// decisionWindow is how long the load runs before a step waits for the clients' decisions. It is long enough to
// include some requests even at the lowest rate.
const decisionWindow = 400 * time.Millisecond

// awaitDecision lets the load run for a while, and waits until the clients have granted or refused
// the locks that were requested meanwhile.
func awaitDecision(window time.Duration) step {
	return func(ctx context.Context, t *trial) error { return t.watch(ctx, window, t.traffic.Clients[:]...) }
}

func (t *trial) watch(ctx context.Context, window time.Duration, clients ...*client.Client) error {
	since := t.clock.Now()
	if err := poll.Sleep(ctx, window); err != nil {
		return err
	}
	return t.requireDecision(ctx, since, clients...)
}

// awaitIsolatedClient waits until the first client has granted or refused the locks that it requested from an
// isolated primary. If it refuses them, the step closes the replicas' connections, as Redis would after
// repl-timeout (a minute), and tests whether the client grants locks then. A cluster needs no such test,
// because its primary has stopped accepting writes by then.
func awaitIsolatedClient(ctx context.Context, t *trial) error {
	first := t.traffic.Clients[0]
	if first.GrantedSince(t.injectedNS) {
		return nil
	}
	err := t.requireDecision(ctx, t.injectedNS, first)
	if err != nil || first.GrantedSince(t.injectedNS) || t.stack.Redis.IsCluster() {
		return err
	}
	if err := network(reset, replicas, primary)(ctx, t); err != nil {
		return err
	}
	if err := t.watch(ctx, decisionWindow, first); err != nil {
		return err
	}
	return t.watch(ctx, decisionWindow, first) // disconnectReplicas explains the second round
}

// awaitAttempts waits until the acquisitions that are in progress have returned.
func awaitAttempts(ctx context.Context, t *trial) error {
	return t.awaitReturns(ctx, t.traffic.Clients[:]...)
}

func (t *trial) awaitReturns(ctx context.Context, clients ...*client.Client) error {
	now := t.clock.Now()
	return poll.Until(ctx, t.cell.acquireTimeout()+topology.SettleTimeout, func() error {
		acquiring := slices.ContainsFunc(clients, func(c *client.Client) bool { return c.Acquiring(now) })
		return experiment.ErrorIf(acquiring, "an attempt to acquire a lock has outlasted its timeout")
	})
}

// requireDecision waits for the acquisitions in progress, and checks that the clients have granted or refused
// at least one that was invoked after since. A call that the trial's own timeout ended does not count, because
// the library might still have granted the lock.
func (t *trial) requireDecision(ctx context.Context, since int64, clients ...*client.Client) error {
	// Pause the load, because further requests would exhaust the clients' connections, and be refused for that
	// reason alone.
	resume := t.traffic.PauseLoad()
	defer resume()
	if err := t.awaitReturns(ctx, clients...); err != nil {
		return err
	}
	var refused, cutOff bool
	for _, c := range clients {
		latest := c.Latest()
		if latest.Granted > since {
			return nil
		}
		refused, cutOff = refused || latest.Refused > since, cutOff || latest.CutOff > since
	}
	switch {
	case cutOff && (!refused || t.cell.path.Client() != nil):
		return inconclusive("the client had neither granted nor refused a lock after %v: raise --attempt-timeout",
			t.cell.acquireTimeout())
	case !refused:
		return inconclusive("no free lock was requested during the fault")
	}
	return nil
}
