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

// Life is the life of a session and of all locks that it holds. The service
// releases them if it does not hear from the client for the ttl.
//
// A session ends when the service says so. It also ends by our own clock,
// because a service that we cannot reach cannot tell us anything: when the ttl
// has passed since we sent the last request that was answered. The service
// started to count later, so our clock ends the session first.
type Life struct {
	ctx context.Context // ends with the session, with a cause that is ErrLost
	end context.CancelCauseFunc

	mu    sync.Mutex
	ttl   time.Duration
	since time.Time // when we sent the last request that was answered
	timer *time.Timer
}

// NewLife returns the life of a new session. The service confirmed it in its
// answer to a request that was sent at since.
func NewLife(since time.Time, ttl time.Duration) *Life {
	s := &Life{ttl: ttl, since: since}
	s.ctx, s.end = context.WithCancelCause(context.Background())
	s.timer = time.AfterFunc(time.Until(since.Add(ttl)), s.look)
	return s
}

// Confirmed records that the service still had the session when it answered a
// request that was sent at since.
func (s *Life) Confirmed(since time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if since.After(s.since) {
		s.since = since
	}
}

// Lasts changes the ttl, because the service has chosen another one.
func (s *Life) Lasts(ttl time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ttl = ttl
	s.timer.Reset(time.Until(s.since.Add(ttl)))
}

// look ends the session if its time is over. Otherwise it sets the timer again.
func (s *Life) look() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if left := time.Until(s.since.Add(s.ttl)); left > 0 {
		s.timer.Reset(left)
		return
	}
	s.end(lostBecause(fmt.Errorf("nothing confirmed its session for %v, after which the service gives it up", s.ttl)))
}

// Lose ends the session for a reason that the service gave.
func (s *Life) Lose(why error) {
	s.timer.Stop()
	s.end(lostBecause(why))
}

func lostBecause(why error) error { return fmt.Errorf("%w: %w", lock.ErrLost, why) }

// Alive returns a context that ends with the session.
func (s *Life) Alive() context.Context { return s.ctx }

// Over tells whether the session has ended. It checks the clock itself, because
// the timer may be late if this process was stopped for a while.
func (s *Life) Over() bool {
	if s.ctx.Err() == nil {
		s.look()
	}
	return s.ctx.Err() != nil
}

// Ended returns the error for an attempt whose session ended before the lock
// was granted. It is no ErrLost, because there was no lock to lose.
func (s *Life) Ended() error {
	return &lock.Error{Kind: lock.KindSessionLost, Err: fmt.Errorf("session ended during the attempt: %v", context.Cause(s.ctx))}
}
