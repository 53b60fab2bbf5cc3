package redis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bsm/redislock"
	"github.com/redis/go-redis/v9"

	"lockcost/workloads/lock"
)

// Redislock adapts github.com/bsm/redislock to a Client's connections.
type Redislock struct {
	client *Client
	locks  *redislock.Client
}

var _ lock.Locker = (*Redislock)(nil)

// NewRedislock returns a locker over client's connections.
func NewRedislock(client *Client) *Redislock {
	return &Redislock{client, redislock.New(routedScripter{client: client})}
}

// TryLock makes one round trip. The library does not roll back after a lost reply, so such
// a lock remains until it expires.
func (l *Redislock) TryLock(ctx context.Context, key string, ttl time.Duration) (lock.Lease, error) {
	if err := l.client.enter(ctx); err != nil {
		return nil, err
	}
	defer l.client.leave()
	held, err := l.locks.Obtain(ctx, key, ttl, nil)
	if errors.Is(err, redislock.ErrNotObtained) {
		return nil, lock.ErrHeld
	}
	if err != nil {
		return nil, l.client.lockError(key, err)
	}
	return &redislockLease{l.client, held}, nil
}

type redislockLease struct {
	client *Client
	held   *redislock.Lock
}

func (l *redislockLease) Token() uint64          { return 0 }
func (l *redislockLease) Alive() context.Context { return nil }

// Unlock makes one round trip.
func (l *redislockLease) Unlock(ctx context.Context) error {
	if err := l.client.enter(ctx); err != nil {
		return err
	}
	defer l.client.leave()
	err := l.held.Release(ctx)
	if errors.Is(err, redislock.ErrLockNotHeld) {
		return lock.ErrLost
	}
	if err != nil {
		return classify(fmt.Errorf("unlocking %s on %s: %w", l.held.Key(), l.client.name, err))
	}
	return nil
}

// routedScripter sends a library's scripts to the primary that owns their first key.
type routedScripter struct {
	redis.Scripter // nil: redis.Script.Run calls only the two methods below
	client         *Client
}

func (s routedScripter) Eval(ctx context.Context, source string, keys []string, args ...any) *redis.Cmd {
	return s.run(ctx, "eval", source, keys, args)
}

func (s routedScripter) EvalSha(ctx context.Context, sha string, keys []string, args ...any) *redis.Cmd {
	return s.run(ctx, "evalsha", sha, keys, args)
}

func (s routedScripter) run(ctx context.Context, command, script string, keys []string, args []any) *redis.Cmd {
	call := append(make([]any, 0, 3+len(keys)+len(args)), command, script, len(keys))
	for _, key := range keys {
		call = append(call, key)
	}
	cmd, err := s.client.do(ctx, keys[0], nil, append(call, args...)...)
	if err != nil && redis.HasErrorPrefix(err, "NOSCRIPT") {
		cmd.SetErr(redis.ErrNoScript) // makes Run fall back to Eval
	}
	return cmd
}
