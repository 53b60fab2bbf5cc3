package zookeeper

import (
	"context"
	"errors"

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
