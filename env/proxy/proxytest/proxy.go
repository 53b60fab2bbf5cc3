// Package proxytest provides an in-process proxy that drops a chosen request or reply, for
// testing commands whose outcome is unknown to the client.
package proxytest

import (
	"context"
	"net"
	"sync"
	"testing"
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
	ctx      context.Context // canceled by Close
	cancel   context.CancelFunc
	wg       sync.WaitGroup // the accept loop and the connections

	mu   sync.Mutex
	cuts []*cut
}

// New listens on a free loopback port until the test ends, and forwards each connection to
// target, a host:port. It dials the server only when a client connects. If that fails, it
// closes the client's connection.
func New(t testing.TB, target string) *Proxy {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{listener: listener, target: target}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.wg.Go(p.accept)
	t.Cleanup(p.Close)
	return p
}

// Addr returns the host:port that clients dial.
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Close closes the listener and all connections and waits for their goroutines. It is
// idempotent.
func (p *Proxy) Close() {
	p.cancel()
	_ = p.listener.Close()
	p.wg.Wait()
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

// serve forwards one connection until either side closes it. Half-close is not propagated.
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
				close(fired) // before the client can observe the cut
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
