// Package delay adds an RTT to a connection with a timer in the client.
//
// Unlike a proxy, a timer takes no CPU time from the servers. It suits only a protocol in which
// the client writes a request, or a pipeline of them, and then waits for the reply. Holding that
// write for the whole RTT then equals half an RTT each way.
package delay

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"lockcost/env/timer"
)

// Socket is a TCP or Unix connection. Database clients use its syscall.Conn to notice that the
// server has closed an idle connection.
type Socket interface {
	net.Conn
	syscall.Conn
}

// Writes returns a connection that waits for rtt before each write to conn, and for the timer's
// wake-up latency, some microseconds on Linux. Close ends the wait, but a deadline does not.
// Without an RTT, Writes returns conn itself.
//
// It fails, and closes conn, if conn is not a Socket or if there is no file descriptor for the timer.
func Writes(conn net.Conn, rtt time.Duration) (net.Conn, error) {
	if rtt <= 0 {
		return conn, nil
	}
	socket, ok := conn.(Socket)
	if !ok {
		return nil, errors.Join(fmt.Errorf("cannot add an RTT to a %T", conn), conn.Close())
	}
	clock := timer.NewClock()
	t, err := timer.New(clock)
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &delayed{Socket: socket, rtt: rtt, clock: clock, timer: t}, nil
}

type delayed struct {
	Socket
	rtt   time.Duration
	clock *timer.Clock
	timer timer.Timer
	stop  sync.Once

	// mu keeps Close, which clients call on cancellation, from closing the timer during a wait.
	mu     sync.Mutex
	closed bool
}

func (d *delayed) Write(p []byte) (int, error) {
	if err := d.wait(); err != nil {
		return 0, err
	}
	return d.Socket.Write(p)
}

func (d *delayed) wait() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed {
		return net.ErrClosed
	}
	err := d.timer.Wait(d.clock.Now() + d.rtt)
	if errors.Is(err, timer.ErrStopped) {
		return net.ErrClosed
	}
	return err
}

func (d *delayed) Close() error {
	d.stop.Do(d.timer.Stop)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.closed = true
	return errors.Join(d.timer.Close(), d.Socket.Close())
}
