package zookeeper

import (
	"context"
	"errors"

	"github.com/go-zookeeper/zk"

	"lockcost/workloads/lock"
)

// classify wraps a library error with its kind.
func classify(err error) error { return &lock.Error{Kind: kindOf(err), Err: err} }

// kindOf returns the kind of a library error. The library passes network errors through,
// so unknown errors count as connection failures.
func kindOf(err error) string {
	var unsent *notConnectedError
	switch {
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.As(err, &unsent), errors.Is(err, zk.ErrNoServer):
		return "zookeeper-unavailable"
	case errors.Is(err, context.DeadlineExceeded):
		return "zookeeper-timeout"
	case errors.Is(err, zk.ErrSessionExpired):
		return lock.KindSessionLost
	case errors.Is(err, zk.ErrNoAuth):
		return "zookeeper-noperm"
	case errors.Is(err, zk.ErrAuthFailed):
		return "zookeeper-noauth"
	case isServerError(err):
		return "zookeeper-error"
	}
	return "zookeeper-connection"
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
