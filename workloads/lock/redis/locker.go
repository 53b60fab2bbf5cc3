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

// Locker takes locks on one primary. A lock is a key with a TTL and a value that
// only its owner knows. The files setnx.go, fencing.go, wait.go and waitaof.go
// say how each path writes the key, and what it waits for.
type Locker struct {
	client  *Client
	command lockCommand
	wait    *waitCommand // nil: the primary alone decides
}

var _ lock.Locker = (*Locker)(nil)

// lockCommand is the command that takes a lock. It replies nil if the lock is held.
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

// TryLock makes one round trip, or two if the server does not have the script
// yet, because it was restarted or is a promoted replica. It refuses a ttl below
// 1 ms.
//
// If it fails, it deletes what it may have written, within the client's
// ResolveTimeout. That is so if the reply was lost, if too few replicas have the
// lock, or if the script failed half way. A delayed request can reach the server
// even later, and write a lock that nobody holds until its TTL is over. That
// costs availability, not safety.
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
	// Without an error the lock was written, and only WAIT fell short.
	if l.command.mayBeWritten(written.Err()) {
		if rollbackErr := c.rollback(ctx, key, granted.owner); rollbackErr != nil {
			err = lock.WithCleanupError(err, fmt.Errorf("%s could not be undone and stays until its TTL: %w", key, rollbackErr))
		}
	}
	return nil, c.lockError(key, err)
}

// lockError adds the lock and the server to the error of a failed attempt.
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
	if token < 1 { // somebody else has changed it
		return 0, fmt.Errorf("counter %s is at %d, and tokens start at 1; delete it", w.counter, token)
	}
	return uint64(token), nil
}

// mayBeWritten tells whether a lock may have been written although the write
// returned err.
func (w lockCommand) mayBeWritten(err error) bool {
	if code := replyCode(err); code != "" {
		return w.script != nil && rejections[code] == ""
	}
	return err == nil || indeterminate(err)
}

// lease is a granted lock of any locker on one primary.
type lease struct {
	client     *Client
	key, owner string
	token      uint64
}

// Token returns the fencing token; 0 if the locker has none.
func (l *lease) Token() uint64 { return l.token }

// Alive returns nil, because nobody checks the key before it is released.
func (l *lease) Alive() context.Context { return nil }

// Unlock deletes the lock's key if it is still ours: one round trip.
//
// If the reply is lost, Unlock tries again, within the client's ResolveTimeout.
// If the key is then gone or another's, our first attempt may have deleted it.
// That is no ErrLost, because the lock is released either way. If ctx is over
// already, Unlock still releases the lock, within the same limit. If that fails,
// or if no connection becomes free in time, the lock stays until its TTL is over.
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
		err = lock.WithCleanupError(err, fmt.Errorf("trying again: %w", retryErr))
	}
	if err != nil {
		return classify(fmt.Errorf("unlocking %s on %s: %w", l.key, c.name, err))
	}
	return nil
}

// releaseScript deletes a lock's key if we still own it. If our lock has expired, a
// plain DEL would delete another holder's.
var releaseScript = newScript(`
if redis.call('GET', KEYS[1]) == ARGV[1] then
	return redis.call('DEL', KEYS[1])
end
return 0`)

// rollback deletes a key if we still own it. It does so even if ctx is over,
// and tries again until there is a reply or the ResolveTimeout is over.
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

// cleanupContext returns a context for cleaning up after ctx. It does not end with ctx,
// but after the ResolveTimeout.
func (c *Client) cleanupContext(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), c.resolveTimeout)
}

// indeterminate tells whether a request may have been sent but got no reply, because the
// network failed or the time was over.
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
