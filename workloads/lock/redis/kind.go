package redis

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"

	"github.com/redis/go-redis/v9"

	"lockcost/workloads/lock"
)

// rejections maps error codes to kinds. Redis returns these codes before it writes
// anything, so no rollback is needed. In a script they can occur only at the first write
// (scriptVerifyWriteCommandAllow in Redis's script.c).
var rejections = map[string]string{
	"READONLY":    "redis-readonly",
	"NOREPLICAS":  "redis-noreplicas",
	"OOM":         "redis-oom",
	"LOADING":     "redis-loading",
	"MASTERDOWN":  "redis-masterdown",
	"CLUSTERDOWN": "redis-clusterdown",
	"MOVED":       "redis-moved",
	"ASK":         "redis-ask",
	"TRYAGAIN":    "redis-tryagain",
	"CROSSSLOT":   "redis-crossslot",
	"MISCONF":     "redis-misconf",
	"BUSY":        "redis-busy",
	"NOAUTH":      "redis-noauth",
	"WRONGPASS":   "redis-noauth",
	"NOSCRIPT":    "redis-noscript",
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
	first := lock.Cause(err)
	kind := transportKind(first)
	if code := replyCode(first); code != "" {
		kind = replyKind(code)
	}
	return &lock.Error{Kind: kind, Err: err}
}

func replyKind(code string) string {
	if kind, ok := rejections[code]; ok {
		return kind
	}
	switch code {
	case "NOPERM":
		return "redis-noperm"
	case "UNBLOCKED":
		return "redis-unblocked"
	}
	return "redis-error"
}

// transportKind returns the kind of a failure without a reply.
func transportKind(err error) string {
	var dial *dialError
	var network net.Error
	switch {
	case errors.As(err, &dial):
		return "redis-connection"
	case errors.Is(err, redis.ErrPoolTimeout):
		return "pool-timeout"
	case errors.Is(err, context.Canceled):
		return "canceled"
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		return "redis-timeout"
	case errors.As(err, &network) && network.Timeout():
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
