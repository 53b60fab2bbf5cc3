package load

import (
	"fmt"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"lockcost/env/timer"
)

// newPoller makes a poller from an event counter (eventfd(2)) that Go's runtime
// watches. The poller raises the counter and waits for it. While it waits, the
// scheduler runs everything that can run. If nothing can, it asks the network
// what is ready, and finds the counter.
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
		// Raise the counter only once Read has been called, because Read
		// forgets earlier events.
		_, _ = unix.Write(int(fd), one) // it would take 2^64 turns to fill the counter
		return false
	}
	return func() {
		raised = false
		_ = conn.Read(raise) // fails after the file was closed, when the poller has stopped
	}
}
