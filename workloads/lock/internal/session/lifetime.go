package session

import (
	"context"
	"fmt"
	"sync"
	"time"

	"lockcost/workloads/lock"
)

// Lifetime tracks the expiry of a session and of the locks that it holds.
//
// An unreachable service cannot report expiry, so a session also expires locally, one TTL
// after the last acknowledged request was sent. The service starts counting later, so the
// local expiry comes first.
type Lifetime struct {
	ctx    context.Context // canceled on expiry; the cause wraps ErrLost
	cancel context.CancelCauseFunc

	mu        sync.Mutex
	ttl       time.Duration
	renewedAt time.Time // send time of the last acknowledged request
	timer     *time.Timer
}

// NewLifetime tracks a session that was created by a request sent at since.
func NewLifetime(since time.Time, ttl time.Duration) *Lifetime {
	s := &Lifetime{ttl: ttl, renewedAt: since}
	s.ctx, s.cancel = context.WithCancelCause(context.Background())
	s.mu.Lock() // the timer may fire before it is assigned
	defer s.mu.Unlock()
	s.timer = time.AfterFunc(time.Until(since.Add(ttl)), s.checkExpiry)
	return s
}

// Renew records that the service acknowledged a request sent at since.
func (s *Lifetime) Renew(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if since.After(s.renewedAt) {
		s.renewedAt = since
	}
}

// SetTTL sets the TTL that the service negotiated.
func (s *Lifetime) SetTTL(ttl time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ttl = ttl
	s.timer.Reset(time.Until(s.renewedAt.Add(ttl)))
}

// checkExpiry expires the session or rearms the timer.
func (s *Lifetime) checkExpiry() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if remaining := time.Until(s.renewedAt.Add(s.ttl)); remaining > 0 {
		s.timer.Reset(remaining)
		return
	}
	s.cancel(lostError(fmt.Errorf("session not renewed within its TTL of %v", s.ttl)))
}

// Expire ends the session immediately.
func (s *Lifetime) Expire(reason error) {
	s.timer.Stop()
	s.cancel(lostError(reason))
}

func lostError(reason error) error { return fmt.Errorf("%w: %w", lock.ErrLost, reason) }

// Alive returns a context that ends with the session.
func (s *Lifetime) Alive() context.Context { return s.ctx }

// Expired reports whether the session has expired. It reads the clock, because the timer
// may be late after a process pause.
func (s *Lifetime) Expired() bool {
	if s.ctx.Err() == nil {
		s.checkExpiry()
	}
	return s.ctx.Err() != nil
}

// AttemptError is the error for an attempt whose session expired before the grant. It does
// not wrap ErrLost, because no lock was held.
func (s *Lifetime) AttemptError() error {
	return &lock.Error{Class: lock.SessionLost, Err: fmt.Errorf("session expired during the attempt: %v",
		context.Cause(s.ctx))}
}
