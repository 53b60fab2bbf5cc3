// Package assembly builds a stack from individual servers: their commands and
// configuration, startup order, readiness checks, and the proxies between them. A provider
// supplies a Host that runs the commands as processes or containers.
//
// Servers keep their default settings, durability in particular, except where a comment
// explains why not.
package assembly

import (
	"context"
	"errors"
	"syscall"

	"lockcost/env"
)

// ErrPortInUse means that another program bound a server's port first. Start retries with
// different ports.
var ErrPortInUse = errors.New("port in use")

// Host runs the servers of one stack.
type Host interface {
	// Prepare sets the instance's Dir and File and returns a Runner that has not started yet.
	// It is never called concurrently. service is nil for Redis, Sentinel and the ledger.
	Prepare(at *env.Instance, kind env.Kind, service *env.Service) (Runner, error)
	// Close cleans up after the servers have exited.
	Close() error
}

// Runner runs one server as a process or a container.
type Runner interface {
	// Start starts or restarts the server's Command with the given configuration. Data on disk
	// survives a restart. Start does not wait for readiness. The error wraps ErrPortInUse if
	// the port could not be bound.
	Start(ctx context.Context, text string) (*Process, error)
	// Log returns the tail of the server's log, if any.
	Log() string
}

// Process is a started server.
type Process struct {
	PID       int             // 0 if it does not run on this machine
	Container string          // container ID, if any
	Exited    <-chan struct{} // closed on exit
	// ExitReason describes the exit, for example "exited: exit status 1".
	ExitReason func() string
	// Signal signals the server and its children. Containers support only SIGSTOP, SIGCONT,
	// SIGTERM and SIGKILL.
	Signal func(syscall.Signal) error
}
