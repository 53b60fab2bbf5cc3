package session

import (
	"context"
	"errors"
	"math"
	"testing"
	"time"

	"lockcost/workloads/lock"
)

// The TTL counts from when a request was sent, not from its reply.
func TestLifetime_LocalExpiry(t *testing.T) {
	now := time.Now()
	if s := NewLifetime(now.Add(-time.Minute), 30*time.Second); !s.Expired() ||
		!errors.Is(context.Cause(s.Alive()), lock.ErrLost) {
		t.Errorf("stale session: got %v, want ErrLost", context.Cause(s.Alive()))
	}
	s := NewLifetime(now.Add(-time.Minute), time.Hour)
	s.Renew(now)
	s.Renew(now.Add(-time.Second)) // replies may be reordered
	if s.Expired() || !s.renewedAt.Equal(now) {
		t.Errorf("expired: %v; renewed at %v, want %v", s.Expired(), s.renewedAt, now)
	}
	s.SetTTL(time.Nanosecond)
	select {
	case <-s.Alive().Done():
	case <-time.After(30 * time.Second):
		t.Error("the session outlived its TTL")
	}
	s.Renew(time.Now().Add(time.Hour))
	if !s.Expired() {
		t.Error("Renew revived an expired session")
	}
	other := NewLifetime(now, time.Hour)
	other.Expire(lock.ErrClosed)
	if cause := context.Cause(other.Alive()); !errors.Is(cause, lock.ErrLost) || !errors.Is(cause, lock.ErrClosed) {
		t.Errorf("got %v, want ErrLost and ErrClosed", cause)
	}
	if err := other.AttemptError(); lock.ClassOf(err) != lock.SessionLost || errors.Is(err, lock.ErrLost) {
		t.Errorf("got %v (%s), want session-lost without ErrLost", err, lock.Kind(err))
	}
}

// failingEntry cannot be undone for a number of tries.
type failingEntry struct {
	unused
	life            *Lifetime
	failures, tries int
}

type unused = Entry

func (e *failingEntry) Alive() context.Context { return e.life.Alive() }
func (e *failingEntry) Expired() bool          { return e.life.Expired() }

func (e *failingEntry) Undo(context.Context) error {
	e.tries++
	if e.tries <= e.failures {
		return errors.New("not yet")
	}
	return nil
}

// An entry is retried until it is gone or its session ends, and does not block the others.
func TestUndo_Retries(t *testing.T) {
	c := &Client{Backend: Backend{SessionGone: func(error) bool { return false }}, undoing: make(chan struct{}, 1)}
	life := NewLifetime(time.Now(), time.Hour)
	stuck, slow, late := &failingEntry{life: life, failures: math.MaxInt}, &failingEntry{life: life, failures: 2},
		&failingEntry{life: life}
	stuckGone := c.startUndo(stuck)
	<-c.startUndo(slow)
	life.Expire(lock.ErrClosed)
	<-stuckGone
	<-c.startUndo(late)
	if slow.tries != 3 || late.tries != 0 {
		t.Errorf("got %d tries, and %d after the session; want 3 and 0", slow.tries, late.tries)
	}
}
