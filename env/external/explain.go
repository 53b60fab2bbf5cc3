package external

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
)

// errorReplies are the errors with which Redis and compatible servers refuse a
// client, with advice.
var errorReplies = []struct{ contains, advice string }{
	{"NOAUTH", "wants a password: give its address as redis://user:password@host:port"},
	{"WRONGPASS", "refuses the user or the password that was given"},
	{"invalid password", "refuses the password that was given"},
	{"without any password configured", "has no password: give its address without one"},
	{"DB index is out of range", "has no database of that number"},
	{"LOADING", "is still loading its data: wait until it has"},
	{"protected mode", "runs in protected mode and admits only its own machine: give it a password"},
	{"max number of clients", "has as many clients as it admits: see its maxclients"},
}

// checkDial checks that we can connect, with TLS if o says so. The Redis client
// could do that too, but it logs each failure.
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
	if isTimeout(err) || err != nil && isClosed(err) {
		return fmt.Errorf("%s does not begin TLS: if it has none, give its address as redis://", server)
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
	if !isClosed(err) || o.TLSConfig != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	c, dialErr := (&net.Dialer{}).DialContext(ctx, "tcp", o.Addr)
	if dialErr != nil {
		return err
	}
	defer c.Close()
	deadline, _ := ctx.Deadline()
	if c.SetReadDeadline(deadline) != nil {
		return err
	}
	if line, _ := bufio.NewReader(c).ReadString('\n'); strings.HasPrefix(line, "-") {
		return errors.New(firstLine(line))
	}
	return err
}

// explain turns a Redis client's error into a line that says what to try. what
// names the server.
func explain(server string, err error, tlsConfig *tls.Config) error {
	for _, r := range errorReplies {
		if strings.Contains(err.Error(), r.contains) {
			return fmt.Errorf("%s %s", server, r.advice)
		}
	}
	if rule := missingACLRule(err); rule != "" {
		return fmt.Errorf("%s does not allow the user that was given all that is needed: try ACL SETUSER <user> %s", server, rule)
	}
	var reply redis.Error
	if errors.As(err, &reply) && !errors.Is(err, redis.Nil) {
		return fmt.Errorf("%s answers %q", server, firstLine(reply.Error()))
	}
	return explainNetwork(server, err, tlsConfig)
}

// explainNetwork explains why a server gave no usable answer. secure has the TLS
// settings that were used; nil for none.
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
		return unreachableError{fmt.Errorf("%s: no address is known for %s: correct the name", server, name.Name)}
	case errors.As(err, &plain):
		return fmt.Errorf("%s does not speak TLS: give its address as redis://", server)
	case errors.Is(err, syscall.ECONNREFUSED):
		return unreachableError{fmt.Errorf("%s: nothing answers there (connection refused): start it, or correct the address", server)}
	case isTimeout(err):
		return unreachableError{fmt.Errorf("%s: nothing answers there (timed out): see that it runs, that it is what it is taken for, and that no firewall is between", server)}
	case errors.As(err, &dial) && dial.Op == "dial":
		return unreachableError{fmt.Errorf("%s: nothing answers there (%w)", server, dial.Err)}
	case isClosed(err) && tlsConfig == nil:
		return fmt.Errorf("%s closes the connection: if it wants TLS, give its address as rediss://; if the port is forwarded, as Docker does, see that a server runs behind it", server)
	case isClosed(err):
		return fmt.Errorf("%s closes the connection", server)
	}
	return fmt.Errorf("%s does not answer as it should: %s", server, firstLine(err.Error()))
}

func isTimeout(err error) bool {
	var timeout net.Error
	return errors.Is(err, context.DeadlineExceeded) || errors.As(err, &timeout) && timeout.Timeout()
}

func isClosed(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
		errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func firstLine(s string) string {
	line, _, _ := strings.Cut(s, "\n")
	return strings.TrimSpace(line)
}
