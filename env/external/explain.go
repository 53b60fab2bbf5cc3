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
	"time"

	"lockcost/env"

	"github.com/redis/go-redis/v9"
)

// errorReplies maps the replies with which Redis rejects a client to advice.
var errorReplies = []struct{ contains, advice string }{
	{"NOAUTH", "requires a password: use redis://[user]:password@host:port or --redis-password-file"},
	{"WRONGPASS", "rejects the user or password"},
	{"invalid password", "rejects the password"},
	{"without any password configured", "has no password: remove it from the address"},
	{"DB index is out of range", "has no database of that number"},
	{"LOADING", "is still loading its dataset: try again later"},
	{"protected mode", "runs in protected mode and accepts only local clients: set a password"},
	{"max number of clients", "has reached maxclients"},
}

// replyTimeout limits the wait for a server's first reply.
const replyTimeout = 3 * time.Second

func network(addr string) string {
	if env.IsSocket(addr) {
		return "unix"
	}
	return "tcp"
}

// checkDial connects and completes the TLS handshake, if any. It bypasses go-redis, which
// would log each failure.
func checkDial(ctx context.Context, server string, o *redis.Options) error {
	ctx, cancel := context.WithTimeout(ctx, o.DialTimeout)
	defer cancel()
	c, err := (&net.Dialer{}).DialContext(ctx, network(o.Addr), o.Addr)
	if err != nil {
		return explainNetwork(server, err, nil)
	}
	defer c.Close()
	if o.TLSConfig == nil {
		return nil
	}
	s := tls.Client(c, o.TLSConfig)
	err = s.HandshakeContext(ctx)
	// A Redis that has reached maxclients writes its refusal before the TLS handshake, or just closes
	// the connection.
	header, notTLS := errors.AsType[tls.RecordHeaderError](err)
	if env.IsDisconnect(err) || notTLS && header.RecordHeader[0] == '-' {
		return fmt.Errorf("%s closed the connection during the TLS handshake: it may have reached maxclients; "+
			"for plaintext, use redis://", server)
	}
	if isTimeout(err) || notTLS {
		return fmt.Errorf("%s did not answer the TLS handshake: for plaintext, use redis://", server)
	}
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return explainCertificate(server, err)
	}
	if err == nil { // in TLS 1.3 a server rejects a client certificate only after the handshake
		_ = s.SetDeadline(time.Now().Add(replyTimeout))
		_, _ = s.Write([]byte("PING\r\n")) // if the write fails, the server's alert says more
		_, err = s.Read(make([]byte, 1))
	}
	if err != nil {
		return explainNetwork(server, err, o.TLSConfig)
	}
	return nil
}

// closeReason returns the error message that a server sends just before it closes a new connection, as Redis does
// in protected mode. If there is none, it returns err. It reads the message on a fresh connection without sending
// anything, because a client that writes first loses the message.
func closeReason(ctx context.Context, o *redis.Options, err error) error {
	if !env.IsDisconnect(err) || o.TLSConfig != nil {
		return err
	}
	c, dialErr := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, network(o.Addr), o.Addr)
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

// explain turns an error of a client with these options into one line of advice about the
// named server.
func explain(ctx context.Context, server string, o *redis.Options, err error) error {
	err = closeReason(ctx, o, err)
	for _, r := range errorReplies {
		if strings.Contains(err.Error(), r.contains) {
			return fmt.Errorf("%s %s", server, r.advice)
		}
	}
	if redis.IsPermissionError(err) {
		return fmt.Errorf("%s denies a required command: try ACL SETUSER <user> %s", server, missingACLRule(err))
	}
	return explainNetwork(server, err, o.TLSConfig)
}

// unreachableError means that a server is down or cannot be reached.
type unreachableError struct{ error }

func (e unreachableError) Unwrap() error { return e.error }

// explainNetwork explains a connection error. tlsConfig is nil for plaintext.
func explainNetwork(server string, err error, tlsConfig *tls.Config) error {
	if err := explainTLS(server, err); err != nil {
		return err
	}
	switch dial, _ := errors.AsType[*net.OpError](err); {
	case errors.Is(err, context.Canceled):
		return fmt.Errorf("%s: %w", server, err)
	case isTimeout(err):
		return unreachableError{fmt.Errorf("%s is unreachable (timed out): check the address and the firewall", server)}
	case dial != nil && dial.Op == "dial":
		return unreachableError{fmt.Errorf("%s is unreachable (%w): check the address and that it is running",
			server, dial.Err)}
	case env.IsDisconnect(err) && tlsConfig == nil:
		return fmt.Errorf("%s closed the connection: if it requires TLS, use rediss://; if it is a proxy, check its backend",
			server)
	case env.IsDisconnect(err):
		return fmt.Errorf("%s closed the connection", server)
	}
	return fmt.Errorf("%s sent an unexpected reply: %s", server, firstLine(err.Error()))
}

func isTimeout(err error) bool {
	timeout, ok := errors.AsType[net.Error](err)
	return errors.Is(err, context.DeadlineExceeded) || ok && timeout.Timeout()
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
