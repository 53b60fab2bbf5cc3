// Package monitor watches the servers while a schedule runs: changes of the primary,
// what the servers report, the RTTs of the proxies, and the work of each operation.
package monitor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/primary"
	"lockcost/env"
	"lockcost/results"
)

const timeOfDay = "15:04:05.0 UTC"

// Primary reports the failovers of Redis during a run. It adds no load, because it polls only between
// measurements. Without Sentinel, a poll cannot tell exactly when a failover happened, so Primary also notes
// when operations got READONLY errors.
type Primary struct {
	observer *primary.Observer // nil if there is no primary to observe
	sentinel bool
	start    time.Time
	reported int // how many of the observer's changes Changes has already returned

	mu       sync.Mutex
	readOnly errorBurst
}

type errorBurst struct {
	first, last time.Time
}

// WatchPrimary starts watching for failovers of r. The caller must call Close.
func WatchPrimary(ctx context.Context, r env.Redis) *Primary {
	w := &Primary{sentinel: len(r.Sentinels) > 0, start: time.Now()}
	if r.Primary != "" {
		// Ignore the error. If the primary does not answer, opening the paths will report that.
		w.observer, _ = primary.Observe(ctx, r, w.start, 0)
	}
	return w
}

// Close closes the connections to the servers.
func (w *Primary) Close() {
	if w.observer != nil {
		w.observer.Close()
	}
}

// NoteError notes the time of an operation's READONLY error, which comes from a demoted primary.
func (w *Primary) NoteError(err error) {
	if redis.IsReadOnlyError(err) {
		w.mu.Lock()
		w.readOnly.last = time.Now().UTC()
		w.readOnly.first = cmp.Or(w.readOnly.first, w.readOnly.last)
		w.mu.Unlock()
	}
}

// Explain adds an error in front of err if Redis now rejects the credentials. A lock library may report that
// problem as a mere timeout.
func (w *Primary) Explain(ctx context.Context, err error) error {
	if err == nil || w.observer == nil {
		return err
	}
	w.observer.Poll(ctx)
	return errors.Join(w.observer.Rejected(), err)
}

// Changes describes the failovers since the last call.
func (w *Primary) Changes(ctx context.Context) (changes []string) {
	if w.observer != nil {
		w.observer.Poll(ctx)
		for _, c := range w.observer.Changes()[w.reported:] {
			changes = append(changes, w.describe(c))
		}
		w.reported += len(changes)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if b := w.readOnly; !b.first.IsZero() && (!w.sentinel || changes == nil) {
		changes = []string{fmt.Sprintf("the primary changed: READONLY errors began at %s and lasted %v",
			b.first.Format(timeOfDay), b.last.Sub(b.first).Round(time.Millisecond))}
	}
	w.readOnly = errorBurst{}
	return changes
}

func (w *Primary) describe(c results.PrimaryChange) string {
	at := func(ns int64) string { return w.start.Add(time.Duration(ns)).UTC().Format(timeOfDay) }
	if w.sentinel && c.From.Addr != c.To.Addr {
		return fmt.Sprintf("the primary changed from %s to %s at %s, according to Sentinel",
			c.From.Addr, c.To.Addr, at(c.SeenNS))
	}
	return fmt.Sprintf("the primary at %s changed or restarted between %s and %s",
		c.From.Addr, at(c.LastSeenNS), at(c.SeenNS))
}

// serverInfo returns a server's INFO, or nil if it is unavailable. It uses a new connection,
// which a proxy or a DNS name routes to the current primary.
func serverInfo(ctx context.Context, r env.Redis, addr string) map[string]string {
	if !r.Supports(env.CmdInfo) {
		return nil
	}
	c := r.Client(addr)
	defer c.Close()
	text, err := c.Info(ctx).Result()
	if err != nil {
		return nil
	}
	return env.ParseInfo(text)
}

// ReplicaCount returns how many replicas the primary has, or nil if it does not report them.
// For a cluster it is the minimum over the shards.
func ReplicaCount(ctx context.Context, stack *env.Stack) (count *int) {
	if stack.Owned {
		return new(len(stack.Redis.Replicas))
	}
	for _, shard := range stack.Redis.AllShards() {
		info := serverInfo(ctx, stack.Redis, shard.Primary)
		if info["connected_slaves"] == "" {
			return nil
		}
		if n := env.OnlineReplicas(info); count == nil || n < *count {
			count = &n
		}
	}
	return count
}
