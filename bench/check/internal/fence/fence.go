// Package fence has the kernel keep commands away from the servers that they were not given.
//
// It uses Landlock, which needs no privileges. Landlock knows TCP ports and not hosts, so a port that is open is open
// on every host. A refused command gets EACCES, and nobody else is told. It also cannot gain privileges, as with sudo.
package fence

import (
	"errors"
	"runtime"
)

// Level says how much this system can block.
type Level int

// The levels. Each includes the one before.
const (
	Nothing Level = iota
	Ports         // connections to TCP ports, from Linux 6.7 on
	Sockets       // connections to Unix sockets, from Linux 7.1 on
)

// Fence starts commands that can connect only to what it has left open.
//
// It is one restricted thread, whose children inherit its restrictions. That is cheaper than restricting each command,
// and lets the commands reach each other's Unix sockets. A nil *Fence blocks nothing.
type Fence struct {
	calls  chan func()
	closed chan struct{}
}

// New returns a fence that blocks as much as Supported says. The commands can still connect to the ports, to the Unix
// sockets at or below the paths, and to the sockets that one of them has created. A missing path is ignored.
func New(ports []uint16, paths []string) (*Fence, error) {
	if Supported() == Nothing {
		return nil, nil
	}
	f := &Fence{make(chan func()), make(chan struct{})}
	go f.serve()
	err := f.Narrow(ports)
	if err == nil && Supported() == Sockets {
		err = f.Do(func() error { return restrictSockets(paths) })
	}
	if err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (f *Fence) serve() {
	runtime.LockOSThread() // never unlocked, so that no other goroutine runs with the restrictions
	for {
		select {
		case call := <-f.calls:
			call()
		case <-f.closed:
			return
		}
	}
}

// Narrow closes all ports but these for the commands that are started from now on.
func (f *Fence) Narrow(ports []uint16) error {
	if f == nil {
		return nil
	}
	return f.Do(func() error { return restrictPorts(ports) })
}

// Do calls start on the restricted thread, so that a process which it starts is fenced. It is safe for concurrent use.
func (f *Fence) Do(start func() error) error {
	if f == nil {
		return start()
	}
	done := make(chan error)
	select {
	case f.calls <- func() { done <- start() }:
		return <-done
	case <-f.closed:
		return errors.New("the fence is closed")
	}
}

// Close ends the thread, after which no command can be started.
func (f *Fence) Close() {
	if f != nil {
		close(f.closed)
	}
}
