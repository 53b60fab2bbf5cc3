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

// classify wraps a library error with its kind.
func classify(err error) error { return &lock.Error{Kind: kindOf(err), Err: err} }

// kindOf returns the kind of an error of the library. A timeout on the server
// arrives as Unavailable.
func kindOf(err error) string {
	switch {
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.Is(err, context.DeadlineExceeded):
		return "etcd-timeout"
	case leaseGone(err):
		return lock.KindSessionLost
	case errors.Is(err, rpctypes.ErrTimeout), errors.Is(err, rpctypes.ErrTimeoutDueToLeaderFail),
		errors.Is(err, rpctypes.ErrTimeoutDueToConnectionLost), errors.Is(err, rpctypes.ErrTimeoutWaitAppliedIndex):
		return "etcd-timeout"
	case errors.Is(err, rpctypes.ErrNoLeader), errors.Is(err, rpctypes.ErrLeaderChanged),
		errors.Is(err, rpctypes.ErrNotLeader):
		return "etcd-no-leader"
	case errors.Is(err, rpctypes.ErrNoSpace):
		return "etcd-no-space"
	case errors.Is(err, rpctypes.ErrPermissionDenied):
		return "etcd-noperm"
	case errors.Is(err, rpctypes.ErrAuthFailed), errors.Is(err, rpctypes.ErrUserEmpty),
		errors.Is(err, rpctypes.ErrInvalidAuthToken):
		return "etcd-noauth"
	}
	switch codeOf(err) {
	case codes.Canceled:
		return "canceled"
	case codes.DeadlineExceeded:
		return "etcd-timeout"
	case codes.Unavailable:
		return "etcd-unavailable"
	case codes.PermissionDenied:
		return "etcd-noperm"
	case codes.Unauthenticated:
		return "etcd-noauth"
	}
	return "etcd-error"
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
	switch kindOf(err) {
	case lock.KindSessionLost, "etcd-noperm", "etcd-noauth", "etcd-no-space":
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
