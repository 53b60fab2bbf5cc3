package redis

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env/poll"
	"lockcost/workloads/lock"
)

// Locker implements the locks that are a single key with a TTL and a unique owner value.
// The constructors differ in how the key is written and which acknowledgment they wait
// for.
type Locker struct {
	client  *Client
	script  *script      // writes the lock; nil for a plain SET
	counter string       // the script's fencing counter, without hash tag; "" for none
	wait    *waitCommand // nil if the primary's reply is enough
	release release      // the zero value is the script
}

var _ lock.Locker = (*Locker)(nil)

// write sends the command that takes the lock. Its reply is nil if the lock is held.
func (l *Locker) write(ctx context.Context, key, owner string, ttlMS int64) (*redis.Cmd, error) {
	c := l.client
	switch {
	case l.script == nil:
		// Always PX: go-redis's SetNX would switch to EX for whole seconds.
		return c.do(ctx, key, l.wait, "set", key, owner, "nx", "px", ttlMS)
	case l.counter == "":
		return c.eval(ctx, key, l.wait, *l.script, 1, key, owner, ttlMS)
	default:
		return c.eval(ctx, key, l.wait, *l.script, 2, key, l.counter+c.router.tag(key), owner, ttlMS)
	}
}

// TryLock makes one round trip, plus one if the script is not cached, as after a restart
// or failover, and one per cluster redirection. The ttl must be at least 1 ms.
//
// After a lost reply, too few acknowledgments or a script error, it rolls the write back
// within the client's ResolveTimeout. A delayed request can still arrive after the
// rollback and leave an orphaned lock until the TTL expires. That costs availability, not
// safety.
func (l *Locker) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	ttlMS, err := milliseconds(ttl)
	if err != nil {
		return nil, err
	}
	c := l.client
	n, err := c.enter(ctx, key)
	if err != nil {
		return nil, err
	}
	defer n.leave()
	granted := &lease{client: c, release: l.release, key: key, owner: c.newOwner()}
	written, err := l.write(ctx, key, granted.owner, ttlMS)
	if errors.Is(err, redis.Nil) {
		return nil, lock.ErrHeld
	}
	if err == nil && l.counter != "" {
		token, _ := written.Val().(int64)
		granted.token = uint64(token)
		if token < 1 { // another client has modified the counter
			err = fmt.Errorf("counter %s is at %d, and tokens start at 1; delete it", l.counter, token)
		}
	}
	if err == nil {
		return granted, nil
	}
	if l.mayBeWritten(written.Err()) {
		if rollbackErr := granted.rollback(ctx); rollbackErr != nil {
			err = lock.WithCleanupError(err, fmt.Errorf("rollback failed, %s may remain until it expires: %w", key, rollbackErr))
		}
	}
	name := c.name
	if errors.Is(err, lock.ErrUnreplicated) {
		name = c.NodeFor(key) // the shard whose replicas lag
	}
	return nil, classify(fmt.Errorf("locking %s on %s: %w", key, name, err))
}

// mayBeWritten reports whether the lock may exist after the command returned err.
func (l *Locker) mayBeWritten(err error) bool {
	if code := replyCode(err); code != "" {
		return l.script != nil && !slices.Contains(rejections, code)
	}
	return err == nil || indeterminate(err)
}

type lease struct {
	lock.BareLease
	client     *Client
	release    release
	key, owner string
	token      uint64
}

// Token returns the fencing token; 0 if the locker has none.
func (l *lease) Token() uint64 { return l.token }

// Unlock deletes the key if it still has our owner value, in one round trip.
//
// After a lost reply it retries within the client's ResolveTimeout. A missing key is then
// not ErrLost, because the first attempt may have deleted it. The same timeout applies if
// ctx is already done. If Unlock fails, the lock remains until it expires.
func (l *lease) Unlock(ctx context.Context) error {
	c := l.client
	if lock.Expired(ctx) {
		var cancel context.CancelFunc
		ctx, cancel = c.cleanupContext(ctx)
		defer cancel()
	}
	n := c.router.route(l.key)
	if err := n.enter(ctx); err != nil {
		return classify(fmt.Errorf("unlocking %s: %w", l.key, err))
	}
	defer n.leave()
	deleted, err := l.release.run(ctx, c, l.key, l.owner)
	if err == nil && !deleted {
		return lock.ErrLost
	}
	if err != nil && indeterminate(err) {
		retryErr := l.rollback(ctx)
		if retryErr == nil {
			return nil
		}
		err = lock.WithCleanupError(err, fmt.Errorf("retrying: %w", retryErr))
	}
	if err != nil {
		return classify(fmt.Errorf("unlocking %s on %s: %w", l.key, c.name, err))
	}
	return nil
}

// rollback deletes the key if it has our owner value, even if ctx is done. It retries until the server
// replies or the ResolveTimeout elapses.
func (l *lease) rollback(ctx context.Context) error {
	ctx, cancel := l.client.cleanupContext(ctx)
	defer cancel()
	for backoff := 5 * time.Millisecond; ; backoff = min(2*backoff, 100*time.Millisecond) {
		_, err := l.release.run(ctx, l.client, l.key, l.owner)
		if err == nil || replyCode(err) != "" || errors.Is(err, redis.ErrClosed) {
			return err
		}
		if poll.Sleep(ctx, backoff) != nil {
			return err
		}
	}
}

// cleanupContext returns a context that outlives ctx and expires after the ResolveTimeout.
func (c *Client) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), c.resolveTimeout)
}

// milliseconds converts a TTL for PX. It rounds up, because a lock must not end
// earlier than its holder believes.
func milliseconds(ttl time.Duration) (int64, error) {
	if ttl < time.Millisecond {
		return 0, fmt.Errorf("a lock's TTL of %v is below Redis's resolution of 1ms", ttl)
	}
	return int64((ttl + time.Millisecond - 1) / time.Millisecond), nil
}
