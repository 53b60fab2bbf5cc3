//go:build !portable

package proxy

import (
	"container/heap"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/env/timer"

	"golang.org/x/sys/unix"
)

var errClosed = errors.New("proxy is closed")

// relay is the proxy's event loop. It is single-threaded to minimize the CPU time that it takes from the servers.
// Forwarding a chunk costs only two wake-ups, a read and a write.
type relay struct {
	addrs []string     // what the clients of each target dial
	delay atomic.Int64 // one way, in nanoseconds

	mu     sync.Mutex    // one task at a time
	wakeFD int           // eventfd that announces a task; none after Close
	tasks  chan func()   // functions to run on the loop's thread
	done   chan struct{} // closed when the loop has exited
	err    error         // valid once done is closed

	// Owned by the event loop.
	quickACK  bool // see Options.QuickACK
	closing   bool
	clock     *timer.Clock
	poller    *poller
	watchers  []watcher // by their file descriptor
	listeners []*listener
	scheduled streamHeap
	buffer    [readBytes]byte
}

// watcher handles the events of a file descriptor.
type watcher interface {
	// ready handles events observed at the given time. They may be stale if the descriptor
	// number was reused. An error stops the relay.
	ready(events uint32, at time.Duration) error
}

// newRelay listens on a free loopback port for each target, a host:port, and
// forwards its connections, at first without delay. It connects to the server
// only when a client connects. If that fails, it closes the client's
// connection.
func newRelay(o Options) (*relay, error) {
	r := &relay{
		done: make(chan struct{}), tasks: make(chan func(), 1), clock: timer.NewClock(), wakeFD: none, quickACK: o.QuickACK,
	}
	err := r.open(o)
	if err != nil {
		r.release()
		_ = unix.Close(r.wakeFD)
		return nil, err
	}
	go func() {
		defer close(r.done)
		defer r.release()
		r.err = r.loop()
	}()
	return r, nil
}

func (r *relay) open(o Options) (err error) {
	if r.poller, err = newPoller(o.InProcess); err != nil {
		return err
	}
	if r.wakeFD, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err != nil {
		return fmt.Errorf("eventfd: %w", err)
	}
	if err := r.poller.watch(r.wakeFD, 0, unix.EPOLLIN); err != nil {
		return err
	}
	for i, target := range o.Targets {
		d := &listener{relay: r, source: o.Sources[i], redial: o.Redial[i], conns: map[*conn]struct{}{}}
		if d.target, err = parseTarget(target); err != nil {
			return err
		}
		var addr string
		if d.fd, addr, err = listen(); err != nil {
			return fmt.Errorf("proxy to %s: %w", target, err)
		}
		r.addrs = append(r.addrs, addr)
		r.listeners = append(r.listeners, d)
		r.register(d.fd, d)
		if err := r.poller.watch(d.fd, 0, unix.EPOLLIN); err != nil {
			return err
		}
	}
	return nil
}

// SetDelay implements Process.SetDelay in the proxy process.
func (r *relay) SetDelay(oneWay time.Duration) { r.delay.Store(int64(max(oneWay))) }

// Close closes all sockets, discards in-flight data and returns the loop's error, if any.
// It is idempotent.
func (r *relay) Close() error {
	_ = r.do(func() { r.closing = true }) // fails if the loop has exited already
	<-r.done
	r.mu.Lock()
	defer r.mu.Unlock()
	_ = unix.Close(r.wakeFD)
	r.wakeFD = none
	return r.err
}

// do runs a function on the loop's thread and returns when it is done.
func (r *relay) do(task func()) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	done := make(chan struct{})
	select {
	case r.tasks <- func() { task(); close(done) }:
	case <-r.done:
		return errClosed
	}
	_, _ = unix.Write(r.wakeFD, []byte{7: 1})
	select {
	case <-done:
		return nil
	case <-r.done:
		return errClosed
	}
}

func (r *relay) loop() error {
	if r.poller.file == nil {
		runtime.LockOSThread() // never unlocked, so that the thread and its settings end with this goroutine
		// The kernel may wake a thread late by the timer slack (PR_SET_TIMERSLACK(2const)), so make that 1 ns.
		_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	}
	for !r.closing {
		events, err := r.poller.wait(r.forward())
		if err != nil {
			return err
		}
		at := r.clock.Now()
		r.forward() // deadlines take precedence over new events
		for _, e := range events {
			if int(e.Fd) == r.wakeFD {
				_, _ = read(r.wakeFD, r.buffer[:8]) // resets the eventfd
				(<-r.tasks)()
				continue
			}
			if int(e.Fd) >= len(r.watchers) || r.watchers[e.Fd] == nil {
				continue // closed meanwhile, or the poller's own descriptor
			}
			if err := r.watchers[e.Fd].ready(e.Events, at); err != nil {
				return err
			}
		}
	}
	return nil
}

// forward sends the chunks whose delay has elapsed. It returns the time until the next
// one, or none.
func (r *relay) forward() time.Duration {
	for len(r.scheduled) > 0 {
		w := r.scheduled[0]
		if remaining := w.sendAt() - r.clock.Now(); remaining > 0 {
			return remaining
		}
		w.forward()
	}
	return none
}

// register sets the watcher of a file descriptor; nil removes it.
func (r *relay) register(fd int, w watcher) {
	for fd >= len(r.watchers) {
		r.watchers = append(r.watchers, nil)
	}
	r.watchers[fd] = w
}

// release closes everything except wakeFD.
func (r *relay) release() {
	for fd, w := range r.watchers {
		if w != nil {
			_ = unix.Close(fd)
		}
	}
	if r.poller != nil {
		r.poller.close()
	}
}

// streamHeap is a min-heap of the streams with queued data, ordered by send time.
type streamHeap []*stream

var _ heap.Interface = (*streamHeap)(nil)

func (h streamHeap) Len() int           { return len(h) }
func (h streamHeap) Less(i, j int) bool { return h[i].sendAt() < h[j].sendAt() }

func (h streamHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

func (h *streamHeap) Push(x any) {
	w := x.(*stream)
	w.heapIndex = len(*h)
	*h = append(*h, w)
}

func (h *streamHeap) Pop() any {
	last := len(*h) - 1
	w := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	w.heapIndex = none
	return w
}
