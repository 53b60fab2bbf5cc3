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
	CmdHello  Command = "HELLO"
	CmdInfo   Command = "INFO"
	CmdRole   Command = "ROLE"
	CmdScript Command = "SCRIPT LOAD"
	CmdWait   Command = "WAIT"
)

// probeCalls has a harmless call of each optional command.
var probeCalls = map[Command][]any{
	CmdConfig: {"config", "get", "appendonly"},
	CmdHello:  {"hello", 2},
	CmdInfo:   {"info"},
	CmdRole:   {"role"},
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

// Supports reports whether the servers run an optional command.
func (r Redis) Supports(c Command) bool { return r.Unavailable[c] == "" }

// Client returns a client with Options that also works behind a proxy without HELLO.
func (r Redis) Client(addr string) *redis.Client {
	return r.Unavailable.Adapt(redis.NewClient(r.Options(addr)))
}

// Adapt removes HELLO from the client's handshake if the endpoint lacks it, and returns c.
func (u Unavailable) Adapt(c *redis.Client) *redis.Client {
	if u[CmdHello] != "" {
		c.AddHook(skipHello{})
	}
	return c
}

// Probe finds the optional commands that r.Primary lacks. It touches no key. It fails if
// the endpoint is unusable, for example unreachable or with another password.
func Probe(ctx context.Context, r Redis) (Unavailable, error) {
	call := func(args ...any) error {
		c := r.Client(r.Primary)
		defer c.Close()
		return c.Do(ctx, args...).Err()
	}
	ping := func() error {
		if err := call("ping"); !redis.IsPermissionError(err) {
			return err
		}
		return nil
	}
	r.Unavailable = Unavailable{}
	err := ping()
	if IsDisconnect(err) {
		r.Unavailable[CmdHello] = Disconnects
		err = ping()
	}
	if err != nil {
		return nil, err
	}
	for command, args := range probeCalls {
		if !r.Supports(command) {
			continue
		}
		refusal := call(args...)
		if refusal == nil {
			continue
		}
		if err := ping(); err != nil { // an outage, not a missing command
			return nil, err
		}
		if r.Unavailable[command] = reasonFor(refusal); r.Supports(command) {
			return nil, refusal
		}
	}
	if len(r.Unavailable) == 0 {
		return nil, nil
	}
	return r.Unavailable, nil
}

// reasonFor returns "" if err is not a refusal.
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
