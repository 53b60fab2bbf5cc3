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
)

// rejections are the error codes that Redis returns before it writes anything, so no
// rollback is needed. In a script they can occur only at the first write
// (scriptVerifyWriteCommandAllow in Redis's script.c).
var rejections = []string{
	"READONLY", "NOREPLICAS", "OOM", "LOADING", "MASTERDOWN", "MISCONF", "BUSY", "NOAUTH", "WRONGPASS", "NOSCRIPT",
	"CLUSTERDOWN", "MOVED", "ASK", "TRYAGAIN", "CROSSSLOT",
}

// classify wraps err in a lock.Error whose kind is "redis-" plus the error code (such as
// redis-readonly), redis-error for other error replies, redis-timeout, or
// redis-connection. Errors that already have a kind, such as ErrHeld, are returned
// unchanged.
func classify(err error) error {
	switch lock.Kind(err) {
	case "other", "timeout", "canceled":
	default:
		return err
	}
	return &lock.Error{Kind: kindOf(lock.Cause(err)), Err: err}
}

func kindOf(err error) string {
	var dial *dialError
	var network net.Error
	switch code := replyCode(err); {
	case code == "WRONGPASS":
		return "redis-noauth"
	case slices.Contains(rejections, code), code == "NOPERM", code == "UNBLOCKED":
		return "redis-" + strings.ToLower(code)
	case code != "":
		return "redis-error"
	case errors.As(err, &dial):
		return "redis-connection"
	case errors.Is(err, redis.ErrPoolTimeout):
		return "pool-timeout"
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.As(err, &network) && network.Timeout():
		return "redis-timeout"
	case errors.As(err, &network), errors.Is(err, net.ErrClosed), errors.Is(err, redis.ErrClosed),
		errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return "redis-connection"
	}
	return "other"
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
