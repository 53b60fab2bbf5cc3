package lock

import (
	"context"
	"errors"
	"time"

	"lockcost/env"
)

// Service describes a lock service other than Redis.
type Service struct {
	*env.ServerKind // how to start, reach, inspect and measure its servers

	// Path is the name of the path that uses its locks. Summary describes the
	// path in one line.
	Path, Summary string
	Nodes         int // default number of servers

	// Open connects to the servers.
	Open func(ctx context.Context, access env.Access, o Options) (Client, error)
	// Sessions is set if locks are tied to a session, whose timeout is the TTL.
	Sessions bool
	// Tokens is set if leases carry fencing tokens and the Client is a Minter.
	Tokens bool
	// InMemory is set if locks are never persisted, whatever the servers' durability settings.
	InMemory bool
	// WarmupTarget names what must be warmed up in new servers before a measurement, if
	// anything.
	WarmupTarget string

	// Write performs a test write through the server at addr, and Observe watches the locks
	// under prefix on it. Both are nil if the service has no failover scenarios.
	Write   func(ctx context.Context, access env.Access, addr, prefix string) error
	Observe func(access env.Access, addr, prefix string) (Observer, error)
	// FailoverSession is the value of env.Spec.MinSession for failover trials. It makes the servers detect an
	// unresponsive leader within a few seconds. It is 0 if they do so by default.
	FailoverSession time.Duration
	// Weight is the CPU cost of starting one server, relative to a replicated Redis stack.
	Weight float64
}

// Options are the settings that all clients of a run share.
type Options struct {
	Prefix string        // key prefix
	TTL    time.Duration // lock TTL and session timeout
	// Workers is the maximum number of concurrent operations.
	Workers int
	Owned   bool // lockcost has started the servers
	// OnRequest is called for each request to a server, concurrently. It may be nil.
	OnRequest func()
}

// CountRequest calls OnRequest, if it is set.
func (o Options) CountRequest() {
	if o.OnRequest != nil {
		o.OnRequest()
	}
}

// Client is a connection to a lock service. It may also implement Queuer and Minter.
type Client interface {
	Locker
	// Check returns an actionable error if the servers cannot serve locks.
	Check(ctx context.Context) error
	// RemoveAll deletes everything below the prefix, including locks that are
	// held.
	RemoveAll(ctx context.Context) error
	// SessionsLost returns how many sessions have ended unexpectedly. Each one
	// ends with all locks that it held.
	SessionsLost() int64
	Close() error
}

// Observer lists the locks on one server.
type Observer interface {
	// Locks returns the names of held and queued locks. Each contains the lock's key, possibly
	// escaped.
	Locks(ctx context.Context) ([]string, error)
	Close()
}

// Probe takes the lock key and releases it. It returns nil if the lock is held, because another client may be
// probing at the same time.
func Probe(ctx context.Context, locker Locker, key string) error {
	lease, err := locker.TryLock(ctx, key, time.Second)
	if errors.Is(err, ErrHeld) {
		return nil
	}
	if err != nil {
		return err
	}
	return lease.Unlock(ctx)
}
