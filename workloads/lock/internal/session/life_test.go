package session

import (
	"context"
	"errors"
	"testing"
	"time"

	"lockcost/workloads/lock"
)

// A session ends by the clock of when the last confirmed request was sent, and
// not of when it was answered.
func TestLifetime_LocalExpiry(t *testing.T) {
	now := time.Now()
	if s := NewLifetime(now.Add(-time.Minute), 30*time.Second); !s.Expired() || !errors.Is(context.Cause(s.Alive()), lock.ErrLost) {
		t.Errorf("a session that was confirmed too long ago: %v", context.Cause(s.Alive()))
	}
	s := NewLifetime(now.Add(-time.Minute), time.Hour)
	s.Renew(now)
	s.Renew(now.Add(-time.Second)) // answers may overtake each other
	if s.Expired() || !s.renewedAt.Equal(now) {
		t.Errorf("over: %v; confirmed at %v, want %v", s.Expired(), s.renewedAt, now)
	}
	s.SetTTL(time.Nanosecond)
	select {
	case <-s.Alive().Done():
	case <-time.After(30 * time.Second):
		t.Error("a session whose time is over does not end")
	}
	s.Renew(time.Now().Add(time.Hour))
	if !s.Expired() {
		t.Error("a session that has ended began again")
	}
	other := NewLifetime(now, time.Hour)
	other.Expire(lock.ErrClosed)
	if cause := context.Cause(other.Alive()); !errors.Is(cause, lock.ErrLost) || !errors.Is(cause, lock.ErrClosed) {
		t.Errorf("cause %v", cause)
	}
	if err := other.AttemptError(); lock.Kind(err) != lock.KindSessionLost || errors.Is(err, lock.ErrLost) {
		t.Errorf("%v (%s): an attempt loses no lock", err, lock.Kind(err))
	}
}

// stubEntry is an entry that has nothing but what undoing takes.
type stubEntry struct {
	unused
	n       int
	expired bool
}

type unused = Entry

func (i stubEntry) Expired() bool { return i.expired }

// What cannot be undone does not keep the others from being undone, and is
// tried again until its session is over.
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
			t.Fatalf("%d is not undone", n)
		}
	}
	if tries[0] != 3 || tries[7] != 0 || tries[19] != 1 {
		t.Errorf("tries %v, want 3 of the first, none of what was over, one of the others", tries)
	}
}
