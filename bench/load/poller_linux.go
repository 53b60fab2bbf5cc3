//go:build !portable

package load

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"lockcost/env/timer"
)

// newPoller builds a poller on an eventfd(2) registered with Go's netpoller. Each
// iteration signals the eventfd and waits for it. The scheduler first runs all runnable
// goroutines, then polls the network and finds the eventfd ready.
func newPoller(c *timer.Clock) (*poller, error) {
	fd, err := unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC)
	if err != nil {
		return nil, fmt.Errorf("eventfd: %w", err)
	}
	file := os.NewFile(uintptr(fd), "eventfd")
	conn, err := file.SyscallConn()
	if err != nil {
		return nil, fmt.Errorf("eventfd: %w", err)
	}
	return &poller{clock: c, close: file.Close, poll: pollFunc(conn)}, nil
}

func pollFunc(conn syscall.RawConn) func() {
	one := []byte{1, 0, 0, 0, 0, 0, 0, 0}
	raised := false
	raise := func(fd uintptr) bool {
		if raised {
			return true
		}
		raised = true
		// Signal the eventfd from within Read, because Read discards any readiness from before it was called.
		_, _ = unix.Write(int(fd), one) // the eventfd's counter cannot overflow in practice
		return false
	}
	return func() {
		raised = false
		_ = conn.Read(raise) // fails only if the file is closed, and by then the poller has stopped
	}
}
