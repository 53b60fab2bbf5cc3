package redis

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/bsm/redislock"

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
	return &Redislock{client, redislock.New(client.redis)}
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
