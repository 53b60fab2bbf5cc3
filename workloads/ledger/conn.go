package ledger

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"lockcost/env/timer"
)

// dialer opens connections that count their requests and add an RTT to them.
type dialer struct {
	net.Dialer
	rtt      time.Duration
	quit     string // see dialect
	requests atomic.Int64
}

func (d *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	raw, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	c := &conn{socket: raw.(socket), dialer: d}
	if d.rtt > 0 {
		c.clock = timer.NewClock()
		if c.timer, err = timer.New(c.clock); err != nil {
			return nil, errors.Join(err, raw.Close())
		}
	}
	return c, nil
}

// socket is a TCP or Unix connection. The drivers need syscall.Conn to notice
// that the server has closed an idle connection.
type socket interface {
	net.Conn
	syscall.Conn
}

// conn delays each write by a whole RTT. For a protocol of one request and one reply
// that equals half an RTT each way. Unlike a proxy, it takes no CPU from the servers.
type conn struct {
	socket
	dialer *dialer
	clock  *timer.Clock
	timer  timer.Timer // nil without an RTT

	// mu keeps Close, which the driver calls on cancellation, from closing the timer during a
	// wait.
	mu     sync.Mutex
	closed bool
}

func (c *conn) Write(p []byte) (int, error) {
	c.dialer.requests.Add(1)
	// A pool closes its connections one by one, so delaying the quit message would add up.
	if c.timer != nil && string(p) != c.dialer.quit {
		if err := c.wait(); err != nil {
			return 0, err
		}
	}
	return c.socket.Write(p)
}

func (c *conn) wait() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed {
		return net.ErrClosed
	}
	return c.timer.Wait(c.clock.Now() + c.dialer.rtt)
}

func (c *conn) Close() error {
	if c.timer == nil {
		return c.socket.Close()
	}
	c.timer.Stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closed = true
	return errors.Join(c.timer.Close(), c.socket.Close())
}
