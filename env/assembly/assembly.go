// Package assembly builds a stack from single servers. It knows which command
// runs each server, in which order to start them, when they are ready, and how
// to put links between them. Each provider brings a Host, which runs the
// commands as processes or in containers.
//
// The servers keep their defaults, above all their durability. We change only
// settings that make them private or ready sooner, and the code says why.
package assembly

import (
	"context"
	"errors"
	"syscall"

	"lockcost/env"
)

// ErrPortInUse means that another program has taken a server's port. The stack
// is then started again on other ports.
var ErrPortInUse = errors.New("port taken")

// Host runs the servers of one stack.
type Host interface {
	// Prepare sets a server's folder and file. It starts nothing. It is called
	// for one server at a time. service is nil for Redis, Sentinels and the
	// ledger.
	Prepare(at *env.Instance, kind env.Kind, service *env.Service) (Runner, error)
	// Close removes what is left of the servers, after they have ended.
	Close() error
}

// Runner is the process or the container of one server.
type Runner interface {
	// Start starts the server's Command, for the first time or again. A server
	// that is started again keeps the data on its disk. text is what Command
	// needs. Start does not wait until the server answers. It wraps
	// ErrPortInUse if that is why it failed.
	Start(ctx context.Context, text string) (*Process, error)
	// Log returns the end of the server's log; "" if there is none.
	Log() string
}

// Process is one run of a server.
type Process struct {
	PID       int             // 0 if it is no process of this machine
	Container string          // the id of its container; "" for none
	Exited    <-chan struct{} // closed when it has ended
	// ExitReason says how it has ended: redis-server ended: exit status 1.
	ExitReason func() string
	// Signal sends SIGSTOP, SIGCONT or SIGKILL to the server and its child
	// processes. A process can get any other signal too.
	Signal func(syscall.Signal) error
}
