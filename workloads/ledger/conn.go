package ledger

import (
	"net"
	"sync/atomic"
	"time"

	"lockcost/env/delay"
)

// link counts the requests of a pool's connections and adds an RTT to them.
type link struct {
	rtt      time.Duration
	quit     string // see dialect.quit
	requests atomic.Int64
}

func (l *link) wrap(direct net.Conn) (net.Conn, error) {
	delayed, err := delay.Writes(direct, l.rtt)
	if err != nil {
		return nil, err
	}
	return &conn{Socket: delayed.(delay.Socket), direct: direct, link: l}, nil
}

type conn struct {
	delay.Socket
	direct net.Conn // the same connection without the RTT
	link   *link
}

func (c *conn) Write(p []byte) (int, error) {
	c.link.requests.Add(1)
	if string(p) == c.link.quit { // skip the RTT, or closing a pool would take one RTT per connection
		return c.direct.Write(p)
	}
	return c.Socket.Write(p)
}
