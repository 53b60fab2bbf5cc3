package lock

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"

	"lockcost/workloads/pool"
)

// Kinds are stored in results, and the class decides whether a latency is a lower bound.
func TestClassOf_AndKind(t *testing.T) {
	timeout := &Error{Service: "redis", Class: Timeout, Err: io.EOF}
	for _, c := range []struct {
		err   error
		class Class
		kind  string
	}{
		{nil, "", ""},
		{fmt.Errorf("locking: %w", timeout), Timeout, "redis-timeout"},
		{WithCleanupError(timeout, &Error{Service: "redis", Class: Connection, Err: io.EOF}), Timeout, "redis-timeout"},
		{pool.ErrTimeout, Timeout, "pool-timeout"},
		{context.DeadlineExceeded, Timeout, "timeout"},
		{HeldUntil(timeout), "held", "held"},
		{&Error{Service: "etcd", Class: Canceled, Err: context.Canceled}, Canceled, "canceled"},
		{context.Canceled, Canceled, "canceled"},
		{fmt.Errorf("locking: %w", errors.Join(ErrUnreplicated, context.DeadlineExceeded)), "unreplicated", "unreplicated"},
		{fmt.Errorf("unlocking: %w", ErrLost), "lost", "lost"},
		{errors.New("timeout"), Other, "other"},
	} {
		if class, kind := ClassOf(c.err), Kind(c.err); class != c.class || kind != c.kind {
			t.Errorf("%v: class %q and kind %q, want %q and %q", c.err, class, kind, c.class, c.kind)
		}
	}
}
