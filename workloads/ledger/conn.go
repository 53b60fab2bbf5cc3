package ledger

import (
	"context"
	"net"
	"sync/atomic"
	"time"

	"lockcost/env/delay"
)

// dialer opens connections that count their requests and add an RTT to them.
type dialer struct {
	net.Dialer
	rtt      time.Duration
	quit     string // see dialect.quit
	requests atomic.Int64
}

func (d *dialer) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	direct, err := d.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	delayed, err := delay.Writes(direct, d.rtt)
	if err != nil {
		return nil, err
	}
	return &conn{Socket: delayed.(delay.Socket), direct: direct, dialer: d}, nil
}

type conn struct {
	delay.Socket
	direct net.Conn // the same connection without the RTT
	dialer *dialer
}

func (c *conn) Write(p []byte) (int, error) {
	c.dialer.requests.Add(1)
	if string(p) == c.dialer.quit { // skip the RTT, or closing a pool would take one RTT per connection
		return c.direct.Write(p)
	}
	return c.Socket.Write(p)
}
