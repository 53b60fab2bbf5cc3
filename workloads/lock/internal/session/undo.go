package session

import (
	"context"
	"sync"
	"time"
)

// undoer undoes attempts with an unknown result. Their entries last as long as
// their session, which may be as long as this process runs. So it tries until
// it succeeds or their session is over. It handles them in batches, one batch
// at a time, because an outage causes thousands of them.
type undoer struct {
	// undo undoes at most batch entries and returns an error for each. Those
	// with an error are tried again.
	undo  func(ctx context.Context, some []Entry) []error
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

// The pauses of an undoer between two failures.
const (
	firstUndoPause   = 5 * time.Millisecond
	longestUndoPause = 250 * time.Millisecond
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
	pause := firstUndoPause
	for {
		some := s.take()
		if len(some) == 0 {
			select {
			case <-ctx.Done():
				return
			case <-s.wake:
			}
			continue
		}
		items := make([]Entry, len(some))
		for i := range some {
			items[i] = some[i].item
		}
		var left []abandoned
		for i, err := range s.undo(ctx, items) {
			if err == nil {
				close(some[i].undone)
			} else {
				left = append(left, some[i])
			}
		}
		if len(left) < len(some) {
			pause = firstUndoPause
		}
		if s.putBack(left); len(left) == 0 {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		pause = min(2*pause, longestUndoPause)
	}
}

// take removes up to one batch from the queue. Entries whose session is over
// need no work, because they are gone.
func (s *undoer) take() []abandoned {
	s.mu.Lock()
	defer s.mu.Unlock()
	var some []abandoned
	for len(s.waiting) > 0 && len(some) < s.batch {
		one := s.waiting[0]
		s.waiting = s.waiting[1:]
		if one.item.Over() {
			close(one.undone)
			continue
		}
		some = append(some, one)
	}
	return some
}

// putBack puts entries at the end of the queue, so that they do not block the
// others.
func (s *undoer) putBack(some []abandoned) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.waiting = append(s.waiting, some...)
}
