// Package session implements the queue-based lock that etcd and ZooKeeper share. Each
// attempt adds an entry to the lock's queue, the oldest entry holds the lock, and entries
// expire with the client's session.
package session

import (
	"context"
	"errors"
	"time"

	"lockcost/workloads/lock"
)

// Session is one session with a service.
type Session interface {
	Alive() context.Context // ends with the session
	Expired() bool
	AttemptError() error // see Lifetime.AttemptError
	Expire(reason error)
	// Entry prepares a new entry in a lock's queue. It sends nothing. number is
	// different for each entry of this client.
	Entry(key string, number uint64) Entry
}

// Entry is an attempt's entry in a lock's queue. It disappears with its
// session.
type Entry interface {
	Session
	// Enqueue creates the entry. first reports that it is known to hold the lock; otherwise
	// call Predecessor. With ifEmpty, Enqueue may return ErrHeld instead of joining a
	// non-empty queue.
	Enqueue(ctx context.Context, ifEmpty bool) (first bool, err error)
	// Predecessor returns the preceding entry, "" if this one is first, or ErrEntryGone.
	Predecessor(ctx context.Context) (string, error)
	// Watch blocks until the given entry is deleted. It may return spuriously.
	Watch(ctx context.Context, before string)
	// Dequeue deletes the entry or returns ErrEntryGone.
	Dequeue(ctx context.Context) error
	// Undo deletes the entry of an attempt with an unknown outcome, and makes sure that a
	// delayed request cannot create it later. It is called again after an error.
	Undo(ctx context.Context) error
	// Token returns the fencing token. It is valid once the entry is first.
	Token() uint64
}

// ErrEntryGone means that the entry was deleted or expired with its session.
var ErrEntryGone error = &lock.Error{Class: lock.SessionLost, Err: errors.New("queue entry expired or was deleted")}

const (
	DefaultTTL = 10 * time.Second // session TTL
	// DialTimeout limits the opening of a session, and each request whose
	// context does not end earlier.
	DialTimeout = 5 * time.Second
	// ResolveTimeout limits the rollback of a request whose reply was lost. It applies even after the
	// request's context is done.
	ResolveTimeout = time.Second
)
