package redis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/workloads/lock"
	"lockcost/workloads/pool"
)

// Locker implements the locks that are a single key with a TTL and a unique owner value.
// The constructors differ in how the key is written and which acknowledgement they wait
// for.
type Locker struct {
	client  *Client
	command lockCommand
	wait    *waitCommand // nil if the primary's reply is enough
}

var _ lock.Locker = (*Locker)(nil)

// lockCommand writes a lock. Its reply is nil if the lock is held.
type lockCommand struct {
	script  *script // nil for SET key owner NX PX ttl
	counter string  // the key of the counter from which the script mints a token; "" for none
}

// args returns the command's arguments. full sends the script's source
// instead of its hash. SET always has PX: the library would use EX for whole
// seconds, and we would measure another command.
func (w lockCommand) args(key, owner string, ttlMS int64, full bool) []any {
	if w.script == nil {
		return []any{"set", key, owner, "nx", "px", ttlMS}
	}
	call := []any{"evalsha", w.script.sha, 1, key}
	if full {
		call[0], call[1] = "eval", w.script.source
	}
	if w.counter != "" {
		call[2] = 2
		call = append(call, w.counter)
	}
	return append(call, owner, ttlMS)
}

// TryLock makes one round trip, plus one if the script is not cached, as after a restart
// or failover, and one per cluster redirection. The ttl must be at least 1 ms.
//
// After a lost reply, too few acknowledgements or a script error, it rolls the write back
// within the client's ResolveTimeout. A delayed request can still arrive after the
// rollback and leave an orphaned lock until the TTL expires. That costs availability, not
// safety.
func (l *Locker) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	ttlMS, err := milliseconds(ttl)
	if err != nil {
		return nil, err
	}
	c := l.client
	if err := c.enter(ctx); err != nil {
		return nil, err
	}
	defer c.leave()
	granted := &lease{client: c, key: key, owner: c.newOwner()}
	written, err := l.send(ctx, l.command.args(key, granted.owner, ttlMS, false))
	if redis.HasErrorPrefix(written.Err(), "NOSCRIPT") {
		written, err = l.send(ctx, l.command.args(key, granted.owner, ttlMS, true))
	}
	if err == redis.Nil {
		return nil, lock.ErrHeld
	}
	if err == nil && l.command.counter != "" {
		granted.token, err = l.command.token(written)
	}
	if err == nil {
		return granted, nil
	}
	if l.command.mayBeWritten(written.Err()) {
		if rollbackErr := c.rollback(ctx, key, granted.owner); rollbackErr != nil {
			err = lock.WithCleanupError(err, fmt.Errorf("rollback failed, %s may remain until it expires: %w", key, rollbackErr))
		}
	}
	return nil, c.lockError(key, err)
}

func (c *Client) lockError(key string, err error) error {
	return classify(fmt.Errorf("locking %s on %s: %w", key, c.name, err))
}

// send sends the write, and then what waits for its acknowledgement on the same
// connection. err is the first failure of the two.
func (l *Locker) send(ctx context.Context, args []any) (written *redis.Cmd, err error) {
	written = redis.NewCmd(ctx, args...)
	if l.wait == nil {
		return written, l.client.redis.Process(ctx, written)
	}
	waited := redis.NewCmd(ctx, l.wait.args...)
	if l.wait.separate {
		conn := l.client.redis.Conn()
		defer conn.Close()
		if err := conn.Process(ctx, written); err != nil {
			return written, err
		}
		traceWait(ctx, func() { _ = conn.Process(ctx, waited) })
	} else {
		pipe := l.client.redis.Pipeline() // TxPipeline would be a transaction, in which nothing waits
		_ = pipe.BatchProcess(ctx, written, waited)
		_, err := pipe.Exec(ctx) // each command has its own error
		if written.Err() == nil && written.Val() == nil {
			written.SetErr(err) // unless the new connection's greeting failed
		}
	}
	for _, cmd := range []*redis.Cmd{written, waited} {
		if err := cmd.Err(); err != nil {
			return written, err
		}
	}
	return written, l.wait.check(waited.Val())
}

// token returns the token in the script's reply.
func (w lockCommand) token(written *redis.Cmd) (uint64, error) {
	token, _ := written.Val().(int64)
	if token < 1 { // modified by another client
		return 0, fmt.Errorf("counter %s is at %d, and tokens start at 1; delete it", w.counter, token)
	}
	return uint64(token), nil
}

// mayBeWritten reports whether the lock may exist after the command returned err.
func (w lockCommand) mayBeWritten(err error) bool {
	if code := replyCode(err); code != "" {
		return w.script != nil && rejections[code] == ""
	}
	return err == nil || indeterminate(err)
}

type lease struct {
	client     *Client
	key, owner string
	token      uint64
}

// Token returns the fencing token; 0 if the locker has none.
func (l *lease) Token() uint64 { return l.token }

// Alive returns nil: the lease is not monitored.
func (l *lease) Alive() context.Context { return nil }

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
	if err := c.gate.Acquire(ctx); err != nil {
		return classify(fmt.Errorf("unlocking %s: %w", l.key, err))
	}
	defer c.leave()
	deleted, err := c.run(ctx, releaseScript, 1, l.key, l.owner)
	if err == nil && deleted == 0 {
		return lock.ErrLost
	}
	if err != nil && indeterminate(err) {
		retryErr := c.rollback(ctx, l.key, l.owner)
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

// releaseScript is a compare-and-delete. A plain DEL could delete the next holder's lock.
var releaseScript = newScript(`
if redis.call('GET', KEYS[1]) == ARGV[1] then
	return redis.call('DEL', KEYS[1])
end
return 0`)

// rollback deletes key if owner holds it, even if ctx is done. It retries until the server
// replies or the ResolveTimeout elapses.
func (c *Client) rollback(ctx context.Context, key, owner string) error {
	ctx, cancel := c.cleanupContext(ctx)
	defer cancel()
	for backoff := 5 * time.Millisecond; ; backoff = min(2*backoff, 100*time.Millisecond) {
		_, err := c.run(ctx, releaseScript, 1, key, owner)
		if err == nil || replyCode(err) != "" || errors.Is(err, redis.ErrClosed) {
			return err
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(backoff):
		}
	}
}

// cleanupContext returns a context that outlives ctx and expires after the ResolveTimeout.
func (c *Client) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), c.resolveTimeout)
}

// indeterminate reports whether the request may have reached the server although no reply
// arrived.
func indeterminate(err error) bool {
	var unsent *dialError
	for _, refusal := range []error{pool.ErrTimeout, redis.ErrPoolTimeout, redis.ErrClosed} {
		if errors.Is(err, refusal) {
			return false
		}
	}
	return replyCode(err) == "" && !errors.As(err, &unsent)
}

// milliseconds converts a TTL for PX. It rounds up, because a lock must not end
// earlier than its holder believes.
func milliseconds(ttl time.Duration) (int64, error) {
	if ttl < time.Millisecond {
		return 0, fmt.Errorf("a lock's TTL of %v is below Redis's resolution of 1ms", ttl)
	}
	return int64((ttl + time.Millisecond - 1) / time.Millisecond), nil
}
