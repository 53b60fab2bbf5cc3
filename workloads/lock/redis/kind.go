package redis

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"lockcost/workloads/lock"
	"lockcost/workloads/pool"
)

// rejections are the error codes that Redis returns before it writes anything, so no
// rollback is needed. In a script they can occur only at the first write
// (scriptVerifyWriteCommandAllow in Redis's script.c).
var rejections = []string{
	"READONLY", "NOREPLICAS", "OOM", "LOADING", "MASTERDOWN", "MISCONF", "BUSY", "NOAUTH", "WRONGPASS", "NOSCRIPT",
	"CLUSTERDOWN", "MOVED", "ASK", "TRYAGAIN", "CROSSSLOT",
}

// classify wraps err in a lock.Error, unless it has a class already, as ErrHeld does. The
// class of a rejection is its error code, such as "readonly".
func classify(err error) error {
	if lock.Classified(err) {
		return err
	}
	cause := lock.Cause(err)
	if errors.Is(cause, redis.ErrPoolTimeout) {
		return &lock.Error{Service: "pool", Class: lock.Timeout, Err: err}
	}
	return &lock.Error{Service: "redis", Class: classOf(cause), Err: err}
}

func classOf(err error) lock.Class {
	var dial *dialError
	var network net.Error
	switch code := replyCode(err); {
	case code == "WRONGPASS":
		return lock.NoAuth
	case slices.Contains(rejections, code), code == "NOPERM", code == "UNBLOCKED":
		return lock.Class(strings.ToLower(code))
	case code != "":
		return lock.ErrorReply
	case errors.As(err, &dial):
		return lock.Connection
	case errors.Is(err, context.Canceled):
		return lock.Canceled
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.As(err, &network) && network.Timeout():
		return lock.Timeout
	case errors.As(err, &network), errors.Is(err, net.ErrClosed), errors.Is(err, redis.ErrClosed),
		errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return lock.Connection
	}
	return lock.Other
}

// replyCode returns the first word of a server's error; "" if err is something
// else. Before 7.0 the code of an error in a script was in the middle: "ERR
// Error running script (call to f_…): @user_script:2: -READONLY You can't write
// …".
func replyCode(err error) string {
	var reply redis.Error
	if !errors.As(err, &reply) {
		return ""
	}
	code, rest, _ := strings.Cut(reply.Error(), " ")
	if code != "ERR" {
		return code
	}
	if _, inner, found := strings.Cut(rest, ": -"); found {
		code, _, _ = strings.Cut(inner, " ")
	}
	return code
}

// slotMoved reports whether a command was rejected because its slot has moved or is migrating.
func slotMoved(err error) bool {
	code := replyCode(err)
	return code == "MOVED" || code == "ASK" || code == "TRYAGAIN"
}

// indeterminate reports whether the request may have reached the server although no reply
// arrived.
func indeterminate(err error) bool {
	var unsent *dialError
	for _, local := range []error{pool.ErrTimeout, redis.ErrPoolTimeout, redis.ErrClosed} {
		if errors.Is(err, local) {
			return false
		}
	}
	return replyCode(err) == "" && !errors.As(err, &unsent)
}
