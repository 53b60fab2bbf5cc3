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

// Supported returns nil if this system supports a Process, otherwise
// errors.ErrUnsupported.
func Supported() error { return nil }

// errClosed means that the relay has stopped.
var errClosed = errors.New("the links have ended")

// relay forwards connections to its targets and delays the data. It is one loop
// on one thread, so that each chunk costs a server's CPU as little as possible:
// two wake-ups, a read and a write.
type relay struct {
	addrs   []string
	delay   atomic.Pointer[delay]
	applied [2]reservoir // how long chunks were held back, for each direction

	wakeMu  sync.Mutex
	wakeFD  int         // an eventfd that ends the loop's wait; none after closing
	tasks   chan func() // functions to run on the loop's thread
	closing atomic.Bool
	close   sync.Once
	done    chan struct{} // closed when the loop has ended
	err     error         // why it ended; valid once ended is closed

	// Only the loop uses the rest.
	clock     *timer.Clock
	poller    *poller
	watchers  []watcher // by their file descriptor
	listeners []*listener
	scheduled streamHeap
	buffer    [readBytes]byte
}

// watcher handles the events of a file descriptor.
type watcher interface {
	// ready is called with the events and the time when we saw them. They may
	// belong to an older file descriptor of the same number, which has been
	// closed. An error ends the relay.
	ready(events uint32, at time.Duration) error
}

// newRelay listens on a free loopback port for each target, a host:port, and
// forwards its connections, at first without delay. It connects to the server
// only when a client connects. If that fails, it closes the client's
// connection.
func newRelay(targets []string) (*relay, error) {
	r := &relay{done: make(chan struct{}), tasks: make(chan func(), 1), clock: timer.NewClock(), wakeFD: none}
	r.SetDelay(0, 0)
	err := r.open(targets)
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

func (r *relay) open(targets []string) (err error) {
	if r.poller, err = newPoller(); err != nil {
		return err
	}
	if r.wakeFD, err = unix.Eventfd(0, unix.EFD_NONBLOCK|unix.EFD_CLOEXEC); err != nil {
		return fmt.Errorf("eventfd: %w", err)
	}
	if err := r.poller.watch(r.wakeFD, 0, unix.EPOLLIN); err != nil {
		return err
	}
	for _, target := range targets {
		d := &listener{relay: r, name: target, conns: make(map[*conn]struct{})}
		if d.target, err = resolve(target); err != nil {
			return fmt.Errorf("link to %q: %w", target, err)
		}
		var addr string
		if d.fd, addr, err = listen(); err != nil {
			return fmt.Errorf("link to %s: %w", target, err)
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

// Addrs returns the host:port that clients of each target dial.
func (r *relay) Addrs() []string { return r.addrs }

// SetDelay is Process.SetDelay.
func (r *relay) SetDelay(oneWay, jitter time.Duration) {
	r.delay.Store(&delay{max(oneWay, 0), max(jitter, 0)})
}

// Delays returns how long chunks were held back, to the servers and from them,
// since the start or the last ResetDelays.
func (r *relay) Delays() (out, back Quantiles) {
	return r.applied[request].quantiles(), r.applied[reply].quantiles()
}

// ResetDelays starts the statistics of Delays again.
func (r *relay) ResetDelays() {
	for i := range r.applied {
		r.applied[i].reset()
	}
}

// Done returns a channel that is closed when the relay stops forwarding: after
// Close, or after an error.
func (r *relay) Done() <-chan struct{} { return r.done }

// Close closes every connection, discards the data on its way, and stops
// listening. It returns when everything has ended, with the error if the relay
// had failed before. It is safe to call more than once.
func (r *relay) Close() error {
	r.close.Do(func() {
		r.closing.Store(true)
		r.wakeUp()
		<-r.done
		r.wakeMu.Lock()
		defer r.wakeMu.Unlock()
		_ = unix.Close(r.wakeFD)
		r.wakeFD = none
	})
	<-r.done
	return r.err
}

// wakeUp ends the loop's wait.
func (r *relay) wakeUp() {
	r.wakeMu.Lock()
	defer r.wakeMu.Unlock()
	if r.wakeFD != none {
		_, _ = unix.Write(r.wakeFD, []byte{7: 1})
	}
}

// do runs a function on the loop's thread and returns when it is done.
func (r *relay) do(task func()) error {
	done := make(chan struct{})
	select {
	case r.tasks <- func() { task(); close(done) }:
	case <-r.done:
		return errClosed
	}
	r.wakeUp()
	select {
	case <-done:
		return nil
	case <-r.done:
		return errClosed
	}
}

// runTasks runs the functions that wait for the loop.
func (r *relay) runTasks() {
	var count [8]byte
	_, _ = read(r.wakeFD, count[:]) // otherwise it would wake the loop again
	for {
		select {
		case task := <-r.tasks:
			task()
		default:
			return
		}
	}
}

func (r *relay) loop() error {
	runtime.LockOSThread() // never unlocked, so that the thread and its settings end with this goroutine
	// Without real-time priority, the kernel may wake a thread late by the
	// timer slack (PR_SET_TIMERSLACK(2const)), so make that 1 ns.
	_ = unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0)
	for {
		events, err := r.poller.wait(r.forward())
		if err != nil || r.closing.Load() {
			return err
		}
		at := r.clock.Now()
		r.forward() // first, because these chunks are due
		for _, e := range events {
			if int(e.Fd) == r.wakeFD {
				r.runTasks()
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
}

// forward forwards the chunks that are due. It returns the time until the next
// one is due, or a negative time if none is waiting.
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

// register registers w for the events of a file descriptor; nil removes it.
func (r *relay) register(fd int, w watcher) {
	for fd >= len(r.watchers) {
		r.watchers = append(r.watchers, nil)
	}
	r.watchers[fd] = w
}

// release closes everything except wake.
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

// streamHeap is a heap of the ways that have a chunk to forward. The next one due
// comes first.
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
