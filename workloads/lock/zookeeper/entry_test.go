package zookeeper

import (
	"context"
	"errors"
	"testing"

	"github.com/go-zookeeper/zk"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Sequence numbers wrap around.
func TestNodeBefore(t *testing.T) {
	const own = "_c_me-lock-"
	for _, c := range []struct {
		children []string
		own      string
		want     string
	}{
		{[]string{own + "0000000007"}, own + "0000000007", ""},
		{[]string{"_c_x-lock-0000000009", own + "0000000007", "_c_z-lock-0000000005", "_c_y-lock-0000000006"},
			own + "0000000007", "_c_y-lock-0000000006"},
		{[]string{"_c_x-lock-2147483646", "_c_y-lock-2147483647", own + "-2147483648"}, own + "-2147483648",
			"_c_y-lock-2147483647"},
		{[]string{"_c_x-lock--2147483648", own + "2147483647"}, own + "2147483647", ""},
		{[]string{"_c_x-lock--000000001", own + "0000000000"}, own + "0000000000", "_c_x-lock--000000001"},
		{[]string{"other", "lease-0000000001", own + "0000000002"}, own + "0000000002", ""},
	} {
		if got, err := nodeBefore(c.children, c.own); err != nil || got != c.want {
			t.Errorf("before %s of %v: %q, %v, want %q", c.own, c.children, got, err, c.want)
		}
	}
	if _, err := nodeBefore([]string{"_c_x-lock-0000000001"}, own+"0000000002"); !errors.Is(err, session.ErrEntryGone) {
		t.Errorf("got %v, want ErrEntryGone", err)
	}
}

func TestClassify(t *testing.T) {
	for err, want := range map[error]string{
		zk.ErrSessionExpired:     "session-lost",
		context.Canceled:         "canceled",
		context.DeadlineExceeded: "zookeeper-timeout",
		&notConnectedError{cause: context.DeadlineExceeded}: "zookeeper-unavailable",
		zk.ErrConnectionClosed:                              "zookeeper-connection",
		zk.ErrNoAuth:                                        "zookeeper-noperm",
		zk.ErrNotEmpty:                                      "zookeeper-error",
	} {
		err = lock.WithCleanupError(classify(err), errors.New("it could not be undone"))
		if got := lock.Kind(err); got != want {
			t.Errorf("%v: %s, want %s", err, got, want)
		}
	}
}
