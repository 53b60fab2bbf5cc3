package proxy

import (
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// listener accepts the connections of a target's clients.
type listener struct {
	relay  *relay
	fd     int
	name   string
	target unix.Sockaddr
	state  State
	conns  map[*conn]struct{} // the open ones
}

func (d *listener) ready(uint32, time.Duration) error {
	_, err := d.accept()
	return err
}

// accept accepts one connection, if there is one.
func (d *listener) accept() (bool, error) {
	client, _, err := unix.Accept4(d.fd, unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC)
	switch {
	case errors.Is(err, unix.EAGAIN), errors.Is(err, unix.EINTR), errors.Is(err, unix.ECONNABORTED):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("accepting a connection to %s: %w (is the limit on open files too low?)", d.name, err)
	}
	if d.state.Cut {
		reset(client)
		return true, nil
	}
	d.forward(client)
	return true, nil
}

// SetState is Process.SetState.
func (r *relay) SetState(target int, s State) error {
	if target < 0 || target >= len(r.addrs) {
		return fmt.Errorf("there is no link %d: they are 0 to %d", target, len(r.addrs)-1)
	}
	if err := s.check(); err != nil {
		return err
	}
	var failed error
	err := r.do(func() { failed = r.listeners[target].set(s) })
	return errors.Join(err, failed)
}

// set changes the door's state. Only the loop may call it.
func (d *listener) set(s State) error {
	for d.state.Cut && !s.Cut { // connections that were made during the cut must be reset too
		if accepted, err := d.accept(); !accepted || err != nil {
			if err != nil {
				return err
			}
			break
		}
	}
	for c := range d.conns { // before the change, because the state decides the order of the queue
		c.unschedule()
	}
	d.state = s
	for c := range d.conns {
		if s.Cut {
			c.reset()
		} else {
			c.applyState()
		}
	}
	return nil
}
