package database

import (
	"context"
	"net"
	"sync"

	"github.com/jackc/pgx/v5"

	"lockcost/env/connlimit"
)

// limiters maps an Address.Addr to its *connlimit.Limiter. It is global because a database is passed around as a DSN.
var limiters sync.Map

// SetLimiter applies l to all pools to the server at addr that this process opens until it calls remove.
func SetLimiter(addr string, l *connlimit.Limiter) (remove func()) {
	limiters.Store(addr, l)
	return func() { limiters.CompareAndDelete(addr, l) }
}

func limiterOf(addr string) *connlimit.Limiter {
	entry, _ := limiters.Load(addr)
	l, _ := entry.(*connlimit.Limiter)
	return l
}

// wrap applies o.Wrap to the connections of dial.
func (o Options) wrap(dial connlimit.DialFunc) connlimit.DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil || o.Wrap == nil {
			return conn, err
		}
		return o.Wrap(conn)
	}
}

// LimitPostgres applies l to the sessions that are opened with c. Requests to cancel a statement are exempt. They
// do not count toward max_connections, and they are what makes a stalled session end.
func LimitPostgres(c *pgx.ConnConfig, l *connlimit.Limiter) {
	if l == nil {
		return
	}
	if c.Tracer == nil {
		c.Tracer = queryTimeout(0)
	}
	c.Tracer = sessionMarker{c.Tracer}
	direct, limited := c.DialFunc, l.Dialer("PostgreSQL at "+c.Host, new(net.Dialer))
	c.DialFunc = func(ctx context.Context, network, addr string) (net.Conn, error) {
		if ctx.Value(sessionKey{}) == nil {
			return direct(ctx, network, addr)
		}
		return limited(ctx, network, addr)
	}
}

// sessionMarker is a pgx.ConnectTracer that adds a sessionKey to the context in which a session is dialed.
type sessionMarker struct{ pgx.QueryTracer }

type sessionKey struct{}

func (sessionMarker) TraceConnectStart(ctx context.Context, _ pgx.TraceConnectStartData) context.Context {
	return context.WithValue(ctx, sessionKey{}, true)
}

func (sessionMarker) TraceConnectEnd(context.Context, pgx.TraceConnectEndData) {}
