// Package session has what the locks in etcd and ZooKeeper have in common. In
// both services each attempt makes an entry in the lock's queue. The oldest
// entry holds the lock. An entry lasts as long as the client's session.
package session

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockcost/workloads/lock"
)

// Lifetime is the life of a session and of all locks that it holds. The service
// releases them if it does not hear from the client for the ttl.
//
// A session ends when the service says so. It also ends by our own clock,
// because a service that we cannot reach cannot tell us anything: when the ttl
// has passed since we sent the last request that was answered. The service
// started to count later, so our clock ends the session first.
type Lifetime struct {
	ctx    context.Context // ends with the session, with a cause that is ErrLost
	cancel context.CancelCauseFunc

	mu        sync.Mutex
	ttl       time.Duration
	renewedAt time.Time // when we sent the last request that was answered
	timer     *time.Timer
}

// NewLifetime returns the life of a new session. The service confirmed it in its
// answer to a request that was sent at since.
func NewLifetime(since time.Time, ttl time.Duration) *Lifetime {
	s := &Lifetime{ttl: ttl, renewedAt: since}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.timer = time.AfterFunc(time.Until(since.Add(ttl)), s.checkExpiry)
	return s
}

// Renew records that the service still had the session when it answered a
// request that was sent at since.
func (s *Lifetime) Renew(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if since.After(s.renewedAt) {
		s.renewedAt = since
	}
}

// SetTTL changes the ttl, because the service has chosen another one.
func (s *Lifetime) SetTTL(ttl time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ttl = ttl
	s.timer.Reset(time.Until(s.renewedAt.Add(ttl)))
}

// checkExpiry ends the session if its time is over. Otherwise it sets the timer again.
func (s *Lifetime) checkExpiry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if remaining := time.Until(s.renewedAt.Add(s.ttl)); remaining > 0 {
		s.timer.Reset(remaining)
		return
	}
	s.cancel(lostError(fmt.Errorf("nothing confirmed its session for %v, after which the service gives it up", s.ttl)))
}

// Expire ends the session for a reason that the service gave.
func (s *Lifetime) Expire(reason error) {
	s.timer.Stop()
	s.cancel(lostError(reason))
}

func lostError(reason error) error { return fmt.Errorf("%w: %w", lock.ErrLost, reason) }

// Alive returns a context that ends with the session.
func (s *Lifetime) Alive() context.Context { return s.ctx }

// Expired tells whether the session has ended. It checks the clock itself, because
// the timer may be late if this process was stopped for a while.
func (s *Lifetime) Expired() bool {
	if s.ctx.Err() == nil {
		s.checkExpiry()
	}
	return s.ctx.Err() != nil
}

// AttemptError returns the error for an attempt whose session ended before the lock
// was granted. It is no ErrLost, because there was no lock to lose.
func (s *Lifetime) AttemptError() error {
	return &lock.Error{Kind: lock.KindSessionLost, Err: fmt.Errorf("session ended during the attempt: %v", context.Cause(s.ctx))}
}
