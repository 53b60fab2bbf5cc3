package zookeeper

import (
	"context"
	"errors"
	"fmt"

	"github.com/go-zookeeper/zk"

	"lockcost/workloads/lock"
)

// classify wraps a library error with its class.
func classify(err error) error {
	return &lock.Error{Service: "zookeeper", Class: classOf(err), Err: err}
}

// classOf returns the class of a library error. The library passes network errors through,
// so unknown errors count as connection failures.
func classOf(err error) lock.Class {
	var unsent *notConnectedError
	switch {
	case errors.Is(err, context.Canceled):
		return lock.Canceled
	case errors.As(err, &unsent), errors.Is(err, zk.ErrNoServer):
		return lock.Unavailable
	case errors.Is(err, context.DeadlineExceeded):
		return lock.Timeout
	case errors.Is(err, zk.ErrSessionExpired):
		return lock.SessionLost
	case errors.Is(err, zk.ErrNoAuth):
		return lock.NoPerm
	case errors.Is(err, zk.ErrAuthFailed):
		return lock.NoAuth
	case isServerError(err):
		return lock.ErrorReply
	}
	return lock.Connection
}

// isServerError reports whether the server rejected the request.
func isServerError(err error) bool {
	for _, reply := range []error{
		zk.ErrAPIError, zk.ErrNoNode, zk.ErrNoAuth, zk.ErrBadVersion, zk.ErrNoChildrenForEphemerals,
		zk.ErrNodeExists, zk.ErrNotEmpty, zk.ErrSessionExpired, zk.ErrInvalidACL, zk.ErrAuthFailed,
		zk.ErrSessionMoved, zk.ErrBadArguments, zk.ErrInvalidPath,
	} {
		if errors.Is(err, reply) {
			return true
		}
	}
	return false
}

// mayHaveWritten reports whether a failed request may have been executed, or may
// still be executed later.
func mayHaveWritten(err error) bool {
	var unsent *notConnectedError
	return !isServerError(err) && !errors.Is(err, zk.ErrNoServer) && !errors.As(err, &unsent)
}

// notConnectedError means that the request was never sent.
type notConnectedError struct{ cause, dialErr error }

func (e *notConnectedError) Error() string {
	if e.dialErr == nil {
		return "no connection: " + e.cause.Error()
	}
	return fmt.Sprintf("no connection: %v (%v)", e.cause, e.dialErr)
}
func (e *notConnectedError) Unwrap() error { return e.cause }

// ignore returns nil if err matches target, and err otherwise.
func ignore(err, target error) error {
	if errors.Is(err, target) {
		return nil
	}
	return err
}
