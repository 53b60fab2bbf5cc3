package session

import (
	"context"
	"sync"
	"time"
)

// undoer removes the entries of attempts with an unknown outcome, retrying until it
// succeeds or their session expires. It works in batches, because an outage produces
// thousands of them.
type undoer struct {
	// undo undoes at most batch entries and returns an error for each. Those
	// with an error are tried again.
	undo  func(ctx context.Context, entries []Entry) []error
	batch int

	mu      sync.Mutex
	waiting []abandoned
	wake    chan struct{} // has capacity 1
	done    chan struct{}
}

type abandoned struct {
	item   Entry
	undone chan struct{} // closed when the entry is gone
}

const (
	minUndoBackoff = 5 * time.Millisecond
	maxUndoBackoff = 250 * time.Millisecond
)

// startUndoer returns an undoer that works until ctx ends.
func startUndoer(ctx context.Context, batch int, undo func(context.Context, []Entry) []error) *undoer {
	s := &undoer{undo: undo, batch: batch, wake: make(chan struct{}, 1), done: make(chan struct{})}
	go s.run(ctx)
	return s
}

// add queues an entry. The channel is closed when it has been undone.
func (s *undoer) add(item Entry) <-chan struct{} {
	undone := make(chan struct{})
	s.mu.Lock()
	s.waiting = append(s.waiting, abandoned{item, undone})
	s.mu.Unlock()
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return undone
}

func (s *undoer) run(ctx context.Context) {
	defer close(s.done)
	backoff := minUndoBackoff
	for ctx.Err() == nil {
		entries := s.take()
		if len(entries) == 0 {
			select {
			case <-ctx.Done():
			case <-s.wake:
			}
			continue
		}
		items := make([]Entry, len(entries))
		for i := range entries {
			items[i] = entries[i].item
		}
		var failed []abandoned
		for i, err := range s.undo(ctx, items) {
			if err == nil {
				close(entries[i].undone)
			} else {
				failed = append(failed, entries[i])
			}
		}
		if len(failed) < len(entries) {
			backoff = minUndoBackoff
		}
		if s.requeue(failed); len(failed) == 0 {
			continue
		}
		Sleep(ctx, backoff)
		backoff = min(2*backoff, maxUndoBackoff)
	}
}

// take dequeues up to one batch, skipping entries that expired with their session.
func (s *undoer) take() []abandoned {
	s.mu.Lock()
	defer s.mu.Unlock()
	var entries []abandoned
	for len(s.waiting) > 0 && len(entries) < s.batch {
		next := s.waiting[0]
		s.waiting = s.waiting[1:]
		if next.item.Expired() {
			close(next.undone)
			continue
		}
		entries = append(entries, next)
	}
	return entries
}

// requeue puts entries at the end of the queue, so that they do not block the
// others.
func (s *undoer) requeue(entries []abandoned) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, entries...)
}
