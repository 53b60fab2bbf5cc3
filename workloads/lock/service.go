package lock

import (
	"context"
	"time"

	"lockcost/env"
)

// Service describes a lock service to the rest of lockcost, which knows only
// Redis by name.
type Service struct {
	*env.Service // how to start, reach, inspect and measure its servers

	// Path is the name of the path that uses its locks. Summary describes the
	// path in one line.
	Path, Summary string
	Nodes         int // default number of servers

	// Open connects to the servers.
	Open func(ctx context.Context, access env.Access, o Options) (Client, error)
	// Sessions tells whether a lock lasts as long as its session, whose length
	// is the TTL.
	Sessions bool
	// Tokens tells whether its leases have fencing tokens, and whether it can
	// mint tokens for other locks.
	Tokens bool
	// InMemory tells that its locks are never on disk, however durable its
	// servers are.
	InMemory bool
	// WarmupTarget names what is slow in new servers and must be warmed up before a
	// measurement; "" for nothing.
	WarmupTarget string

	// Write writes something through one server. Observe looks for locks with a
	// prefix on one server. Both are for experiments that break servers, and
	// are nil for a service without such experiments.
	Write   func(ctx context.Context, access env.Access, addr, prefix string) error
	Observe func(access env.Access, addr, prefix string) (Observer, error)
	// FailoverSession is the Spec.MinSession with which its servers notice a silent
	// leader within a few seconds; 0 if they always do.
	FailoverSession time.Duration
	// Weight is the load of one new server on the machine, measured in stacks
	// of the replicated Redis.
	Weight float64
}

// Options are the settings that all clients of a run share.
type Options struct {
	Prefix string        // of all keys
	TTL    time.Duration // of locks, and of the sessions that hold them
	// Workers is the number of operations at the same time.
	Workers int
}

// Client is a connection to a service that can take locks. It can also be a
// Queuer, or have a pool of connections: see pooled in workloads/session.go.
type Client interface {
	Locker
	// Minter returns a minter of tokens for other locks; nil if the service has
	// none.
	Minter() Minter
	// Check says what the servers lack, and what to try.
	Check(ctx context.Context) error
	// RemoveAll deletes everything below the prefix, including locks that are
	// held.
	RemoveAll(ctx context.Context) error
	// SessionsLost returns how many sessions have ended unexpectedly. Each one
	// ends with all locks that it held.
	SessionsLost() int64
	Close() error
}

// Observer looks for locks on one server.
type Observer interface {
	// Locks returns the names of locks that somebody holds or waits for. They
	// contain the locks' keys, which may be escaped.
	Locks(ctx context.Context) ([]string, error)
	Close()
}
