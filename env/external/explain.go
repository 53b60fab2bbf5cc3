package external

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"syscall"
	"time"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

// errorReplies maps the replies with which Redis rejects a client to advice.
var errorReplies = []struct{ contains, advice string }{
	{"NOAUTH", "requires a password: use redis://user:password@host:port"},
	{"WRONGPASS", "rejects the user or password"},
	{"invalid password", "rejects the password"},
	{"without any password configured", "has no password: remove it from the address"},
	{"DB index is out of range", "has no database of that number"},
	{"LOADING", "is still loading its dataset: try again later"},
	{"protected mode", "runs in protected mode and accepts only local clients: set a password"},
	{"max number of clients", "has reached maxclients"},
}

// checkDial connects and completes the TLS handshake, if any. It bypasses go-redis, which
// would log each failure.
func checkDial(ctx context.Context, server string, o *redis.Options) error {
	ctx, cancel := context.WithTimeout(ctx, o.DialTimeout)
	defer cancel()
	c, err := (&net.Dialer{}).DialContext(ctx, "tcp", o.Addr)
	if err != nil {
		return explainNetwork(server, err, nil)
	}
	defer c.Close()
	if o.TLSConfig == nil {
		return nil
	}
	s := tls.Client(c, o.TLSConfig)
	err = s.HandshakeContext(ctx)
	if isTimeout(err) || err != nil && env.IsDisconnect(err) {
		return fmt.Errorf("%s did not answer the TLS handshake: for plaintext, use redis://", server)
	}
	if err != nil {
		return explainNetwork(server, err, o.TLSConfig)
	}
	return checkClientCert(server, s, o.TLSConfig)
}

// closeReason returns the message of a server that closes a connection before we
// send anything, as in protected mode. If there is none, it returns err. It
// connects again, because a client that writes first loses the message.
func closeReason(ctx context.Context, o *redis.Options, err error) error {
	if !env.IsDisconnect(err) || o.TLSConfig != nil {
		return err
	}
	c, dialErr := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", o.Addr)
	if dialErr != nil {
		return err
	}
	defer c.Close()
	_ = c.SetReadDeadline(time.Now().Add(time.Second)) // fails only if the read will too
	if line, _ := bufio.NewReader(c).ReadString('\n'); strings.HasPrefix(line, "-") {
		return errors.New(firstLine(line))
	}
	return err
}

// explain turns a go-redis error into one line of advice about the named server.
func explain(server string, err error, tlsConfig *tls.Config) error {
	for _, r := range errorReplies {
		if strings.Contains(err.Error(), r.contains) {
			return fmt.Errorf("%s %s", server, r.advice)
		}
	}
	if redis.IsPermissionError(err) {
		return fmt.Errorf("%s denies a required command: try ACL SETUSER <user> %s", server, missingACLRule(err))
	}
	var reply redis.Error
	if errors.As(err, &reply) && !errors.Is(err, redis.Nil) {
		return fmt.Errorf("%s replied %q", server, firstLine(reply.Error()))
	}
	return explainNetwork(server, err, tlsConfig)
}

// unreachableError means that a server is down or cannot be reached.
type unreachableError struct{ error }

func (e unreachableError) Unwrap() error { return e.error }

// explainNetwork explains a connection error. tlsConfig is nil for plaintext.
func explainNetwork(server string, err error, tlsConfig *tls.Config) error {
	var (
		name  *net.DNSError
		plain tls.RecordHeaderError
		dial  *net.OpError
	)
	if tlsConfig != nil {
		if err := explainTLS(server, err, tlsConfig); err != nil {
			return err
		}
	}
	switch {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("%s: %w", server, err)
	case errors.As(err, &name):
		return unreachableError{fmt.Errorf("%s: cannot resolve %s", server, name.Name)}
	case errors.As(err, &plain):
		return fmt.Errorf("%s does not speak TLS: use redis://", server)
	case errors.Is(err, syscall.ECONNREFUSED):
		return unreachableError{fmt.Errorf("%s is unreachable (connection refused): check the address and that it is running",
			server)}
	case isTimeout(err):
		return unreachableError{fmt.Errorf("%s is unreachable (timed out): check the address and the firewall", server)}
	case errors.As(err, &dial) && dial.Op == "dial":
		return unreachableError{fmt.Errorf("%s is unreachable (%w)", server, dial.Err)}
	case env.IsDisconnect(err) && tlsConfig == nil:
		return fmt.Errorf("%s closed the connection: if it requires TLS, use rediss://; if it is a proxy, check its backend",
			server)
	case env.IsDisconnect(err):
		return fmt.Errorf("%s closed the connection", server)
	}
	return fmt.Errorf("%s sent an unexpected reply: %s", server, firstLine(err.Error()))
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout()
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return strings.TrimSpace(line)
}

var deniedCommand = regexp.MustCompile(`'([^']+)' command`)

// missingACLRule returns the rule that would fix a NOPERM error.
func missingACLRule(err error) string {
	if m := deniedCommand.FindStringSubmatch(err.Error()); m != nil {
		return "+" + m[1]
	}
	if strings.Contains(err.Error(), "channel") {
		return "&+switch-master &+replica-reconf-done"
	}
	return "with a rule for: " + firstLine(err.Error())
}
