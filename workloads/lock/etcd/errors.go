package etcd

import (
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"lockcost/workloads/lock"
)

// The classes of errors that only etcd has.
const (
	noLeader lock.Class = "no-leader"
	noSpace  lock.Class = "no-space"
)

// classify wraps a library error with its class.
func classify(err error) error { return &lock.Error{Service: "etcd", Class: classOf(err), Err: err} }

// classOf returns the class of an error of the library. A timeout on the server
// arrives as Unavailable.
func classOf(err error) lock.Class {
	switch code := codeOf(err); {
	case errors.Is(err, context.Canceled), code == codes.Canceled:
		return lock.Canceled
	case errors.Is(err, context.DeadlineExceeded), code == codes.DeadlineExceeded:
		return lock.Timeout
	case leaseGone(err):
		return lock.SessionLost
	case errors.Is(err, rpctypes.ErrTimeout), errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail),
		errors.Is(err, rpctypes.ErrTimeoutDueToConnectionLost), errors.Is(err, rpctypes.ErrTimeoutWaitAppliedIndex):
		return lock.Timeout
	case errors.Is(err, rpctypes.ErrNoLeader), errors.Is(err, rpctypes.ErrLeaderChanged),
		errors.Is(err, rpctypes.ErrNotLeader):
		return noLeader
	case errors.Is(err, rpctypes.ErrNoSpace):
		return noSpace
	case code == codes.PermissionDenied:
		return lock.NoPerm
	case code == codes.Unauthenticated, errors.Is(err, rpctypes.ErrAuthFailed), errors.Is(err, rpctypes.ErrUserEmpty):
		return lock.NoAuth
	case code == codes.Unavailable:
		return lock.Unavailable
	}
	return lock.ErrorReply
}

// leaseGone reports whether the cluster answered that the lease does not exist.
func leaseGone(err error) bool { return errors.Is(err, rpctypes.ErrLeaseNotFound) }

// codeOf returns the gRPC code of an error of the library.
func codeOf(err error) codes.Code {
	var etcdErr rpctypes.EtcdError
	if errors.As(err, &etcdErr) {
		return etcdErr.Code()
	}
	return status.Code(err)
}

// mayHaveWritten reports whether a failed request may have been executed, or may
// still be executed later. That is always possible, unless the server refused
// the request or there was no connection to send it.
func mayHaveWritten(err error) bool {
	switch classOf(err) {
	case lock.SessionLost, lock.NoPerm, lock.NoAuth, noSpace:
		return false
	}
	switch codeOf(err) {
	case codes.InvalidArgument, codes.FailedPrecondition, codes.ResourceExhausted, codes.NotFound, codes.Unimplemented:
		return false
	case codes.Unavailable:
		return !strings.Contains(strings.ToLower(err.Error()), "error while dialing")
	}
	return true
}
