package session

import (
	"context"
	"errors"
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

// stubEntry implements only what the undoer calls.
type stubEntry struct {
	unused
	n       int
	expired bool
}

type unused = Entry

func (i stubEntry) Expired() bool { return i.expired }

// A failing entry is retried and does not block the others.
func TestUndoer_Retries(t *testing.T) {
	tries := map[int]int{}
	s := startUndoer(t.Context(), 4, func(_ context.Context, entries []Entry) []error {
		errs := make([]error, len(entries))
		for i, item := range entries {
			n := item.(stubEntry).n
			tries[n]++
			if n == 0 && tries[0] < 3 {
				errs[i] = errors.New("not yet")
			}
		}
		return errs
	})
	var undone []<-chan struct{}
	for n := range 20 {
		undone = append(undone, s.add(stubEntry{n: n, expired: n == 7}))
	}
	for n, done := range undone {
		select {
		case <-done:
		case <-time.After(30 * time.Second):
			t.Fatalf("entry %d was not rolled back", n)
		}
	}
	if tries[0] != 3 || tries[7] != 0 || tries[19] != 1 {
		t.Errorf("tries %v, want 3 for entry 0, none for the expired entry, 1 for the rest", tries)
	}
}
