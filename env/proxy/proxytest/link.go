// Package proxytest cuts connections at a chosen message. It is for a fault that
// no server can simulate: a lost reply. The server has executed a command, but
// the client never learns of it. A Link in front of a server causes exactly
// that.
package proxytest

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"
)

// dialTimeout limits how long a client waits for the connection to the server.
const dialTimeout = 5 * time.Second

// bufferBytes is the size of the largest chunk.
const bufferBytes = 32 << 10

// Link forwards connections to one server.
type Link struct {
	listener net.Listener
	target   string
	open     context.Context // until Close
	end      context.CancelFunc
	running  sync.WaitGroup // the accept loop and the connections

	mu   sync.Mutex
	cuts []*cut
}

// New listens on a free loopback port and forwards each connection to target, a
// host:port. It dials the server only when a client connects. If that fails, it
// closes the client's connection.
func New(target string) (*Link, error) {
	if _, _, err := net.SplitHostPort(target); err != nil {
		return nil, fmt.Errorf("link to %q: %w", target, err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("link to %s: %w", target, err)
	}
	l := &Link{listener: listener, target: target}
	l.open, l.end = context.WithCancel(context.Background())
	l.running.Go(l.accept)
	return l, nil
}

// Addr returns the host:port that clients dial.
func (l *Link) Addr() string { return l.listener.Addr().String() }

// Close closes every connection, stops listening, and returns when all
// goroutines have ended. It is safe to call more than once.
func (l *Link) Close() error {
	l.end()
	err := l.listener.Close()
	l.running.Wait()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("closing the link to %s: %w", l.target, err)
	}
	return nil
}

func (l *Link) accept() {
	for {
		client, err := l.listener.Accept()
		if err != nil {
			return // Close was called; other errors are not worth a retry on loopback
		}
		l.running.Go(func() { l.serve(client) })
	}
}

// serve forwards one connection until either side closes it. When one side
// stops sending, both directions close, because neither Redis nor MySQL closes
// only one.
func (l *Link) serve(client net.Conn) {
	defer client.Close()
	server, err := net.DialTimeout("tcp", l.target, dialTimeout)
	if err != nil {
		return
	}
	defer server.Close()
	ctx, end := context.WithCancel(l.open)
	context.AfterFunc(ctx, func() { client.Close(); server.Close() })
	var both sync.WaitGroup
	both.Go(func() { defer end(); l.forward(request, client, server) })
	both.Go(func() { defer end(); l.forward(reply, server, client) })
	both.Wait()
}

// forward copies chunks in one direction until a cut.
func (l *Link) forward(d direction, from, to net.Conn) {
	buffer := make([]byte, bufferBytes)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			if happened := l.count(d); happened != nil {
				close(happened) // before the connection, so that a client that sees the cut also sees the closed channel
				return
			}
			if _, err := to.Write(buffer[:n]); err != nil {
				return
			}
		}
		if err != nil {
			return
		}
	}
}
