package lock

import (
	"context"
	"errors"
	"testing"
)

// Guards roll back an open transaction when the context ends, even if the lease is not
// monitored.
func TestHold_EndsWithParentOrDone(t *testing.T) {
	reason := errors.New("the operation is over")
	parent, end := context.WithCancelCause(t.Context())
	first, done := Hold(parent, nullLease{})
	done()
	second, done := Hold(parent, nullLease{})
	defer done()
	end(reason)
	if a, b := context.Cause(first), context.Cause(second); a != context.Canceled || b != reason {
		t.Errorf("got the causes %v and %v, want %v and %v", a, b, context.Canceled, reason)
	}
}
