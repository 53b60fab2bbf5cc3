// Package connlimit limits the connections to a server as the server counts them.
//
// The size of a pool is no such limit. A client closes a connection whose request has timed out and opens another,
// but a server that stalls keeps the first until it has finished the request. Here a closed connection counts until
// the server has closed its end too, or its host has stopped answering.
package connlimit

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

const (
	// deadAfter is how long a host may ignore the packets of a closed connection. The kernel of a stalled server
	// still acknowledges them. A host that does not is gone, and another may have taken over its address.
	deadAfter = 5 * time.Second
	// grace is the time that a server gets to update its count. MySQL does so after it has closed the socket.
	grace = 20 * time.Millisecond
)

// DialFunc opens a connection, like net.Dialer.DialContext.
type DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// Limiter allows the same number of connections to each of several servers. A nil Limiter has no limit. It is safe
// for concurrent use.
type Limiter struct {
	size      int
	slots     sync.Map // from the name of a server to a channel with an element for each connection
	lingering atomic.Int64
}

// New returns a Limiter of n connections to each server, or nil if n is 0.
func New(n int) *Limiter {
	if n == 0 {
		return nil
	}
	return &Limiter{size: n}
}

// Lingering returns the number of connections that the client has closed and the servers have not.
func (l *Limiter) Lingering() int {
	if l == nil {
		return 0
	}
	return int(l.lingering.Load())
}

// Dialer returns a function that waits until the named server has room, and then opens a TCP or Unix connection with
// d. If the context ends first, the error wraps the context's. The connection implements syscall.Conn.
func (l *Limiter) Dialer(server string, d *net.Dialer) DialFunc {
	if l == nil {
		return d.DialContext
	}
	entry, _ := l.slots.LoadOrStore(server, make(chan struct{}, l.size))
	slots := entry.(chan struct{})
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return nil, fmt.Errorf("%s still has all %d connections that lockcost may open: %w", server, l.size, ctx.Err())
		}
		c, err := d.DialContext(ctx, network, addr)
		if err != nil {
			<-slots
			return nil, err
		}
		return &conn{socket: c.(socket), limiter: l, slots: slots}, nil
	}
}

// socket is a *net.TCPConn or a *net.UnixConn.
type socket interface {
	net.Conn
	syscall.Conn
	CloseWrite() error
	File() (*os.File, error)
}

type conn struct {
	socket
	limiter *Limiter
	slots   chan struct{}
	once    sync.Once
}

// Close closes the connection without waiting for the server.
func (c *conn) Close() error {
	c.once.Do(c.linger)
	return c.socket.Close()
}

// linger sends an EOF, and frees the slot when the server has sent its own. It reads from a duplicate of the file
// descriptor, so that Close can end the client's pending calls as usual, and reads and writes need no wrapper.
func (c *conn) linger() {
	duplicate, err := c.File()
	if err != nil { // out of file descriptors
		<-c.slots
		return
	}
	// The next calls fail only if the connection is broken, which also ends the read.
	if tcp, ok := c.socket.(*net.TCPConn); ok {
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{
			Enable: true, Idle: time.Second, Interval: time.Second, Count: int(deadAfter / time.Second),
		})
		if raw, err := tcp.SyscallConn(); err == nil {
			_ = raw.Control(limitRetransmission)
		}
	}
	_ = c.CloseWrite()
	c.limiter.lingering.Add(1)
	go func() {
		_, _ = io.Copy(io.Discard, duplicate)
		_ = duplicate.Close()
		c.limiter.lingering.Add(-1)
		time.Sleep(grace)
		<-c.slots
	}()
}
