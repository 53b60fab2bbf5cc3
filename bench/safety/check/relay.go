package check

import (
	"net"
	"sync"
	"time"
)

// relay is a TCP proxy that calls a hook before it forwards data. Package proxy cannot do that, because it runs
// in another process. No latency is measured here, so a simple goroutine for each direction is fast enough.
type relay struct {
	listener net.Listener
	hooks    hooks

	mu       sync.Mutex
	upstream string
	conns    map[net.Conn]time.Time // when each client began to wait for a reply; zero if it is not waiting
}

// hooks are the functions that a relay calls before it forwards a request or a reply. The data is held back for
// as long as they block. Both are optional.
type hooks struct {
	request func(data []byte) (expectsReply bool)
	reply   func()
}

func startRelay(upstream string, h hooks) (*relay, error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	r := &relay{listener: listener, hooks: h, upstream: upstream, conns: map[net.Conn]time.Time{}}
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go r.serve(client)
		}
	}()
	return r, nil
}

func (r *relay) addr() string { return r.listener.Addr().String() }

func (r *relay) serve(client net.Conn) {
	r.mu.Lock()
	r.conns[client] = time.Time{}
	upstream := r.upstream
	r.mu.Unlock()
	defer func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		delete(r.conns, client)
		_ = client.Close()
	}()
	server, err := net.Dial("tcp", upstream)
	if err != nil {
		return
	}
	go forward(server, client, func(data []byte) {
		if r.hooks.request != nil && r.hooks.request(data) {
			r.setWaiting(client, time.Now())
		}
	})
	forward(client, server, func([]byte) {
		r.setWaiting(client, time.Time{})
		if r.hooks.reply != nil {
			r.hooks.reply()
		}
	})
}

// forward copies data until either side fails, and then closes dst.
func forward(dst, src net.Conn, before func([]byte)) {
	defer dst.Close()
	buffer := make([]byte, 32<<10)
	for {
		n, err := src.Read(buffer)
		if err != nil {
			return
		}
		before(buffer[:n])
		if _, err := dst.Write(buffer[:n]); err != nil {
			return
		}
	}
}

func (r *relay) setWaiting(client net.Conn, since time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if _, open := r.conns[client]; open {
		r.conns[client] = since
	}
}

// blocked reports whether a request that was sent after the given time has been waiting for its reply for at least d.
func (r *relay) blocked(after time.Time, d time.Duration) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, since := range r.conns {
		if since.After(after) && time.Since(since) >= d {
			return true
		}
	}
	return false
}

// redirect closes the open connections, and forwards new ones to another address.
func (r *relay) redirect(upstream string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.upstream = upstream
	for client := range r.conns {
		_ = client.Close()
	}
}

func (r *relay) close() {
	_ = r.listener.Close()
	r.redirect("")
}

// gate makes goroutines wait while it is shut. The zero value is open.
type gate struct {
	mu     sync.Mutex
	opened chan struct{} // nil if it is open
}

func (g *gate) shut() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil {
		g.opened = make(chan struct{})
	}
}

func (g *gate) open() { g.release(nil) }

// admit lets the goroutines that are waiting pass, and shuts the gate behind them.
func (g *gate) admit() { g.release(make(chan struct{})) }

func (g *gate) release(next chan struct{}) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened != nil {
		close(g.opened)
	}
	g.opened = next
}

// arrive returns a channel that is closed when the caller may pass, and whether it has to wait for that.
func (g *gate) arrive() (pass <-chan struct{}, shut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.opened == nil {
		open := make(chan struct{})
		close(open)
		return open, false
	}
	return g.opened, true
}
