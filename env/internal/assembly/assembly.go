// Package assembly builds a stack from individual servers: their commands and
// configuration, startup order, readiness checks, and the proxies between them. A backend
// supplies a Host that runs the commands as processes or containers.
//
// Servers keep their default settings, durability in particular, except where a comment
// explains why not.
package assembly

import (
	"context"
	_ "embed"
	"errors"
	"slices"
	"strconv"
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
	Prepare(at *env.Instance, kind env.Kind, service *env.ServerKind) (Runner, error)
	// Close cleans up after the servers have exited.
	Close() error
}

// Runner runs one server as a process or a container.
type Runner interface {
	// Start starts or restarts the server's Command with the given configuration. Data on disk
	// survives a restart. Start does not wait for readiness.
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

// The scripts locate the server's executable and exec it.
//
//go:embed redis.sh
var redisScript string

//go:embed ledger.sh
var ledgerScript string

// maxConnections is the ledger's connection limit. The default of 151 is too low for the
// workers of a run at 1000/s.
const maxConnections = 2000

// ProgramVariable names the environment variable that tells the Redis and ledger scripts
// which executable to run. If it is unset, they search the PATH.
const ProgramVariable = "LOCKCOST_PROGRAM"

// Command returns the command line of a server. Scripts read the configuration (for a
// ledger, its init SQL) from env.ConfigVariable. A service without a script reads
// inst.File, and its command starts with the service's name.
func Command(inst env.Instance, kind env.Kind, service *env.ServerKind) []string {
	shell := func(script string, args ...string) []string {
		return append([]string{"/bin/sh", "-c", script, "lockcost"}, args...)
	}
	switch {
	case service != nil && service.Script == "":
		return slices.Concat([]string{service.Name}, service.Arguments, []string{inst.File})
	case service != nil:
		return shell(service.Script, inst.File, strconv.Itoa(inst.Number))
	case kind == env.KindLedger:
		return append(shell(ledgerScript, inst.Dir, "--bind-address=127.0.0.1", "--port="+portOf(inst.Addr),
			"--skip-name-resolve", "--max-connections="+strconv.Itoa(maxConnections)), inst.Options...)
	case kind == env.KindSentinel:
		return shell(redisScript, inst.File, "--sentinel")
	}
	return shell(redisScript, inst.File)
}
