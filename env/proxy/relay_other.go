//go:build !linux || portable

package proxy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"lockcost/env"
	"lockcost/env/poll"
)

const (
	readBytes    = 32 << 10 // the size of the largest chunk
	queuedChunks = 4096     // in each direction of a connection; beyond that, the sender has to wait
)

// relay delays connections with goroutines and the standard library. Unlike that for Linux, it injects no faults.
type relay struct {
	addrs []string     // what the clients of each target dial
	delay atomic.Int64 // one way, in nanoseconds
	done  <-chan struct{}

	cancel    context.CancelCauseFunc
	ctx       context.Context // its cause is the error that has ended the relay
	running   sync.WaitGroup
	scheduled chan chunk // those of all connections, which are due in this order
}

// chunk is what one read returned. It has no data at the end of a stream.
type chunk struct {
	data   []byte
	sendAt time.Time
	due    chan struct{} // closed at sendAt
}

// newRelay listens on a free loopback port for each target, a host:port, and forwards its connections, at first without
// delay.
func newRelay(o Options) (*relay, error) {
	r := &relay{scheduled: make(chan chunk, 16*queuedChunks)}
	r.ctx, r.cancel = context.WithCancelCause(context.Background())
	r.done = r.ctx.Done()
	r.running.Go(r.keepTime)
	for _, target := range o.Targets {
		if err := r.listen(target); err != nil {
			return nil, errors.Join(err, r.Close())
		}
	}
	return r, nil
}

func (r *relay) listen(target string) error {
	if _, err := parseTarget(target); err != nil {
		return err
	}
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("proxy to %s: %w", target, err)
	}
	r.addrs = append(r.addrs, listener.Addr().String())
	r.running.Go(func() {
		<-r.done
		_ = listener.Close()
	})
	r.running.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				r.cancel(fmt.Errorf("accepting a connection to %s: %w (is the limit on open files too low?)", target, err))
				return
			}
			r.running.Go(func() { r.serve(client, target) })
		}
	})
	return nil
}

// serve forwards one connection. An EOF in either direction closes both, once the data before it has been sent.
func (r *relay) serve(client net.Conn, target string) {
	defer client.Close()
	ctx, hangUp := context.WithCancel(r.ctx)
	defer hangUp()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", target)
	if err != nil {
		return
	}
	defer server.Close()
	for from, to := range map[net.Conn]net.Conn{client: server, server: client} {
		queue := make(chan chunk, queuedChunks)
		r.running.Go(func() { r.read(ctx, from, queue) })
		r.running.Go(func() {
			defer hangUp()
			write(ctx, to, queue)
		})
	}
	<-ctx.Done()
}

func (r *relay) read(ctx context.Context, from net.Conn, queue chan<- chunk) {
	buffer := make([]byte, readBytes)
	for n := 1; n > 0; {
		n, _ = from.Read(buffer) // any error ends the stream
		c := chunk{bytes.Clone(buffer[:n]), time.Now().Add(time.Duration(r.delay.Load())), make(chan struct{})}
		for _, to := range []chan<- chunk{r.scheduled, queue} {
			select {
			case to <- c:
			case <-ctx.Done():
				return
			}
		}
	}
}

func write(ctx context.Context, to net.Conn, queue <-chan chunk) {
	for {
		var c chunk
		select {
		case c = <-queue:
		case <-ctx.Done():
			return
		}
		select {
		case <-c.due:
		case <-ctx.Done():
			return
		}
		if len(c.data) == 0 {
			return
		}
		_, _ = to.Write(c.data) // if the receiver has closed, the other direction delivers its last data and its EOF
	}
}

// keepTime tells each chunk when it is due. Go's timers can be a millisecond late, so it sleeps the rest of the time in
// select(2). That blocks a thread, which is why one goroutine does it for all connections.
func (r *relay) keepTime() {
	const coarse = 2 * time.Millisecond
	for {
		select {
		case c := <-r.scheduled:
			if time.Until(c.sendAt) > coarse && poll.Sleep(r.ctx, time.Until(c.sendAt)-coarse) != nil {
				return
			}
			for left := time.Until(c.sendAt); left > 0; left = time.Until(c.sendAt) {
				timeout := unix.NsecToTimeval(int64(left))
				_, _ = unix.Select(0, nil, nil, nil, &timeout) // a signal may end it early
			}
			close(c.due)
		case <-r.done:
			return
		}
	}
}

// SetDelay implements Process.SetDelay in the proxy process.
func (r *relay) SetDelay(oneWay time.Duration) { r.delay.Store(int64(max(oneWay, 0))) }

func (*relay) SetState(int, State) error  { return env.RequireLinux("injecting network faults") }
func (*relay) Redirect(int, string) error { return env.RequireLinux("injecting network faults") }

// Close closes all sockets, discards in-flight data and returns the relay's error, if any. It is idempotent.
func (r *relay) Close() error {
	r.cancel(nil)
	r.running.Wait()
	if err := context.Cause(r.ctx); !errors.Is(err, context.Canceled) {
		return err
	}
	return nil
}
