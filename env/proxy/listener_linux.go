//go:build !portable

package proxy

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// listener accepts the connections for one target.
type listener struct {
	relay  *relay
	fd     int
	target netip.AddrPort
	source netip.Addr    // see Options.Sources
	redial time.Duration // see Options.Redial
	state  State
	conns  map[*conn]struct{} // the open connections
}

func (l *listener) ready(uint32, time.Duration) error {
	_, err := l.accept()
	return err
}

// accept accepts one connection, if there is one.
func (l *listener) accept() (bool, error) {
	client, from, err := unix.Accept4(l.fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR), errors.Is(err, unix.ECONNABORTED):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("accepting a connection to %s: %w (is the limit on open files too low?)", l.target, err)
	}
	owner := l.owner(from)
	if owner.state.Cut {
		disableLinger(client)
		_ = unix.Close(client)
		return true, nil
	}
	owner.forward(client)
	return true, nil
}

// owner returns the listener that is reserved for a client's address, or else l.
func (l *listener) owner(client unix.Sockaddr) *listener {
	if ip, ok := client.(*unix.SockaddrInet4); ok {
		for _, other := range l.relay.listeners {
			if other.target == l.target && other.source == netip.AddrFrom4(ip.Addr) {
				return other
			}
		}
	}
	return l
}

// SetState implements Process.SetState in the proxy process.
func (r *relay) SetState(target int, s State) error {
	if s.Delay < 0 {
		return fmt.Errorf("negative delay %v", s.Delay)
	}
	return r.change(target, func(l *listener) error { return l.set(s) })
}

// Redirect implements Process.Redirect in the proxy process.
func (r *relay) Redirect(target int, addr string) error {
	upstream, err := parseTarget(addr)
	if err != nil {
		return err
	}
	return r.change(target, func(l *listener) error {
		l.target = upstream
		for c := range l.conns {
			c.reset()
		}
		return nil
	})
}

// change applies a function to a target's listener, on the event loop.
func (r *relay) change(target int, apply func(*listener) error) error {
	if target < 0 || target >= len(r.addrs) {
		return fmt.Errorf("proxy target %d out of range [0, %d]", target, len(r.addrs)-1)
	}
	var failed error
	err := r.do(func() { failed = apply(r.listeners[target]) })
	return errors.Join(err, failed)
}

// set changes the state. It must run on the event loop.
func (l *listener) set(s State) error {
	for l.state.Cut && !s.Cut { // reset the accept backlog from during the cut
		accepted, err := l.accept()
		if err != nil {
			return err
		}
		if !accepted {
			break
		}
	}
	for c := range l.conns { // unschedule first, because the heap order depends on the state
		c.unschedule()
	}
	l.state = s
	for c := range l.conns {
		if s.Cut {
			c.reset()
		} else {
			c.applyState()
		}
	}
	return nil
}
