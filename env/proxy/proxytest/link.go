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

// Proxy forwards connections to one server.
type Proxy struct {
	listener net.Listener
	target   string
	ctx      context.Context // until Close
	cancel   context.CancelFunc
	wg       sync.WaitGroup // the accept loop and the connections

	mu   sync.Mutex
	cuts []*cut
}

// New listens on a free loopback port and forwards each connection to target, a
// host:port. It dials the server only when a client connects. If that fails, it
// closes the client's connection.
func New(target string) (*Proxy, error) {
	if _, _, err := net.SplitHostPort(target); err != nil {
		return nil, fmt.Errorf("link to %q: %w", target, err)
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, fmt.Errorf("link to %s: %w", target, err)
	}
	p := &Proxy{listener: listener, target: target}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.wg.Go(p.accept)
	return p, nil
}

// Addr returns the host:port that clients dial.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Close closes every connection, stops listening, and returns when all
// goroutines have ended. It is safe to call more than once.
func (p *Proxy) Close() error {
	p.cancel()
	err := p.listener.Close()
	p.wg.Wait()
	if err != nil && !errors.Is(err, net.ErrClosed) {
		return fmt.Errorf("closing the link to %s: %w", p.target, err)
	}
	return nil
}

func (p *Proxy) accept() {
	for {
		client, err := p.listener.Accept()
		if err != nil {
			return // Close was called; other errors are not worth a retry on loopback
		}
		p.wg.Go(func() { p.serve(client) })
	}
}

// serve forwards one connection until either side closes it. When one side
// stops sending, both directions close, because neither Redis nor MySQL closes
// only one.
func (p *Proxy) serve(client net.Conn) {
	defer client.Close()
	server, err := net.DialTimeout("tcp", p.target, dialTimeout)
	if err != nil {
		return
	}
	defer server.Close()
	ctx, cancel := context.WithCancel(p.ctx)
	context.AfterFunc(ctx, func() { client.Close(); server.Close() })
	var wg sync.WaitGroup
	wg.Go(func() { defer cancel(); p.forward(request, client, server) })
	wg.Go(func() { defer cancel(); p.forward(reply, server, client) })
	wg.Wait()
}

// forward copies chunks in one direction until a cut.
func (p *Proxy) forward(d direction, from, to net.Conn) {
	buffer := make([]byte, bufferBytes)
	for {
		n, err := from.Read(buffer)
		if n > 0 {
			if fired := p.count(d); fired != nil {
				close(fired) // before the connection, so that a client that sees the cut also sees the closed channel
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
