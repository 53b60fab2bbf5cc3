package env

import (
	"context"
	"errors"
	"io"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"
)

// Command is a Redis command that managed services and proxies often remove, and that
// lockcost can do without.
type Command string

// The optional commands.
const (
	CmdConfig Command = "CONFIG GET"
	CmdEval   Command = "EVAL"
	CmdHello  Command = "HELLO"
	CmdInfo   Command = "INFO"
	CmdScript Command = "SCRIPT LOAD"
	CmdWait   Command = "WAIT"
)

// probeCalls holds a harmless invocation of each optional command that needs no key.
var probeCalls = map[Command][]any{
	CmdConfig: {"config", "get", "appendonly"},
	CmdHello:  {"hello", 2},
	CmdInfo:   {"info"},
	CmdScript: {"script", "load", "return 1"},
	CmdWait:   {"wait", 0, 1},
}

// Reason is why an endpoint does not run a command.
type Reason string

// The ways in which an endpoint refuses a command.
const (
	Unknown     Reason = "unknown command"
	Denied      Reason = "denied by ACL"
	Rejected    Reason = "rejected"              // with any other error reply
	Disconnects Reason = "closes the connection" // as twemproxy does
)

// Unavailable is the set of optional commands that an endpoint lacks. It is nil for an
// unrestricted Redis.
type Unavailable map[Command]Reason

// Adapt removes HELLO from the client's handshake if the endpoint lacks it, and returns c.
func (u Unavailable) Adapt(c *redis.Client) *redis.Client {
	if u[CmdHello] != "" {
		c.AddHook(skipHello{})
	}
	return c
}

// reasonFor returns the way in which the endpoint refused a command with err, or "" if err is not a refusal.
func reasonFor(err error) Reason {
	_, isReply := errors.AsType[redis.Error](err)
	switch {
	case IsDisconnect(err):
		return Disconnects
	case !isReply:
		return ""
	case redis.IsPermissionError(err):
		return Denied
	case strings.Contains(err.Error(), "unknown command"):
		return Unknown
	}
	return Rejected
}

// IsKeyDenied reports whether err means that the ACL allows a command, but not its key.
func IsKeyDenied(err error) bool {
	return redis.IsPermissionError(err) && strings.Contains(err.Error(), "permissions to access")
}

// IsDisconnect reports whether err means that the peer closed the connection.
func IsDisconnect(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

// skipHello answers HELLO locally with an error reply, so that go-redis falls back to AUTH.
// The library has no option for this.
type skipHello struct{}

func (skipHello) DialHook(next redis.DialHook) redis.DialHook { return next }

func (skipHello) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

func (skipHello) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		if cmd.Name() == "hello" {
			return redis.Nil // any redis.Error will do
		}
		return next(ctx, cmd)
	}
}
