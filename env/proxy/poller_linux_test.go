//go:build !portable

package proxy

import (
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// The poller uses epoll_pwait2, or a timerfd on older kernels, or it parks in Go's network poller. All must wait in the
// same way.
func TestPoller_EventsAndTimeouts(t *testing.T) {
	for name, timed := range map[string]bool{"epoll_pwait2": false, "timerfd": true, "parked": true} {
		t.Run(name, func(t *testing.T) {
			p, err := openPoller()
			if err != nil {
				t.Fatal(err)
			}
			defer p.close()
			if name == "parked" {
				if err := p.register(); err != nil {
					t.Fatal(err)
				}
			}
			if timed {
				if err := p.addTimer(); err != nil {
					t.Fatal(err)
				}
			} else if _, errno := p.waitPwait2(0, true); errno == unix.ENOSYS || errno == unix.EPERM {
				t.Skip(errno)
			}
			event, err := unix.Eventfd(0, unix.EFD_NONBLOCK)
			if err != nil {
				t.Fatal(err)
			}
			defer unix.Close(event)
			if err := p.watch(event, 0, unix.EPOLLIN); err != nil {
				t.Fatal(err)
			}
			for range 3 { // the timer must work more than once
				const timeout = 20 * time.Millisecond
				start := time.Now()
				for seen := false; time.Since(start) < timeout; {
					events, err := p.wait(timeout - time.Since(start))
					for _, e := range events {
						seen = seen || int(e.Fd) == event
					}
					if err != nil || seen {
						t.Fatalf("got %v, %v, want a timeout", events, err)
					}
				}
			}
			if _, err := unix.Write(event, []byte{7: 1}); err != nil {
				t.Fatal(err)
			}
			for seen := false; !seen; { // hangs on failure
				events, err := p.wait(none)
				if err != nil {
					t.Fatal(err)
				}
				for _, e := range events {
					seen = seen || int(e.Fd) == event
				}
			}
		})
	}
}
