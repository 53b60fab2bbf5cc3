package redis

import (
	"context"
	"net"
	"slices"
	"syscall"
	"time"

	"lockcost/env/delay"
)

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

// dialDelayed adds an RTT to all connections except those to the Sentinels. For each new connection go-redis asks
// a Sentinel for the primary, one request at a time, so those RTTs would add up while the pool is filled.
func dialDelayed(dial dialer, rtt time.Duration, sentinels []string) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil || slices.Contains(sentinels, addr) {
			return conn, err
		}
		return delay.Writes(conn, rtt)
	}
}

// dialMapped dials the address that natMap gives for a server, but makes the
// connection report the original address. Otherwise go-redis would close it
// in a failover, because its remote address is not the one that the Sentinels
// announce.
func dialMapped(dial dialer, natMap map[string]string) dialer {
	if len(natMap) == 0 {
		return dial
	}
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		other, ok := natMap[addr]
		if !ok {
			return dial(ctx, network, addr)
		}
		conn, err := dial(ctx, network, other)
		if err != nil {
			return nil, err
		}
		if socket, ok := conn.(delay.Socket); ok {
			return proxiedSocket{socket, address{network, addr}}, nil
		}
		return proxiedConn{conn, address{network, addr}}, nil
	}
}

// proxiedSocket is a socket that reports another remote address.
type proxiedSocket struct {
	delay.Socket
	remote address
}

func (d proxiedSocket) RemoteAddr() net.Addr { return d.remote }

// proxiedConn is the same for other connections, such as TLS.
type proxiedConn struct {
	net.Conn
	remote address
}

func (d proxiedConn) RemoteAddr() net.Addr { return d.remote }

// deferDialErrors turns a failed dial into a connection whose first write returns the
// error.
//
// go-redis counts failed dials. After PoolSize of them it refuses all
// connections until a test dial succeeds, which it tries once a second. We
// would notice a restarted server up to a second late, and count that second as
// part of the failover.
func deferDialErrors(dial dialer) dialer {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return failedConn{err: &dialError{addr, err}, remote: address{network, addr}}, nil
		}
		return conn, nil
	}
}

// dialError means that there was no connection, so nothing was sent.
type dialError struct {
	addr string
	err  error
}

func (e *dialError) Error() string { return "cannot connect to " + e.addr + ": " + e.err.Error() }

// Unwrap returns a slice instead of a single error. go-redis calls errors.Unwrap on the error of a handshake,
// which would strip off the dialError, but errors.Unwrap ignores a method that returns a slice.
func (e *dialError) Unwrap() []error { return []error{e.err} }

// failedConn stands for a connection that could not be made.
type failedConn struct {
	err    error
	remote address
}

func (u failedConn) Read([]byte) (int, error)         { return 0, u.err }
func (u failedConn) Write([]byte) (int, error)        { return 0, u.err }
func (u failedConn) Close() error                     { return nil }
func (u failedConn) LocalAddr() net.Addr              { return address{u.remote.network, ""} }
func (u failedConn) RemoteAddr() net.Addr             { return u.remote }
func (u failedConn) SetDeadline(time.Time) error      { return nil }
func (u failedConn) SetReadDeadline(time.Time) error  { return nil }
func (u failedConn) SetWriteDeadline(time.Time) error { return nil }

// SyscallConn makes go-redis's health check discard the connection. A dial that outlasts its caller puts its result
// into the pool, where it would fail a command long after the server has recovered.
func (u failedConn) SyscallConn() (syscall.RawConn, error) { return nil, u.err }

type address struct{ network, addr string }

func (a address) Network() string { return a.network }
func (a address) String() string  { return a.addr }
