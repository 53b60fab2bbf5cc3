package clients

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"lockcost/env/child"
	"lockcost/env/placement"
	"lockcost/workloads/lock"
)

const (
	// defaultHangTimeout is how long a heartbeat may go unanswered. It exceeds even a long GC
	// pause.
	defaultHangTimeout = 10 * time.Second
	// startTimeoutFactor times the hang timeout is how long an adapter may take to start. That is longer because
	// many JVMs may start at once.
	startTimeoutFactor = 6
	exitTimeout        = 5 * time.Second
)

// Options configure an adapter process.
type Options struct {
	Name    string
	Command []string
	Dir     string   // working directory; empty means the current one
	Env     []string // added to the environment
	// SameGroup keeps the adapter in this process group, so that SIGSTOP to the group pauses
	// both.
	SameGroup bool
	// SampleKey, if set, enables the measurements for Trace. It returns a new key for each
	// plain write.
	SampleKey   func() string
	HangTimeout time.Duration // 0 means ten seconds
	// ShortLived makes a JVM start faster, at the price of running slower once it has warmed up.
	ShortLived bool
}

// Adapter is a running adapter process. See README.md for the protocol.
type Adapter struct {
	options Options
	cmd     *exec.Cmd
	in      io.WriteCloser
	writeMu sync.Mutex
	stderr  *child.Tail
	exited  <-chan struct{} // closed when the process has exited
	ready   chan struct{}   // closed when it is ready for requests

	mu      sync.Mutex
	lastID  uint64 // the latest request id
	pending map[uint64]request
	idle    []int // workers without a lock
	workers int
	held    map[string]*lease // by key
	failure error
	closing bool

	failed     chan struct{} // closed when failure is set
	heartbeats atomic.Int64  // heartbeats answered
	samples    samples
}

// request is a request that awaits its reply.
type request struct {
	replies chan reply
	lease   *lease
}

// reply is an adapter's reply to a request, without the id.
type reply struct {
	status string
	args   []string
}

// lease is a lock that the library holds.
type lease struct {
	adapter *Adapter
	worker  int
	key     string
	token   uint64
	ttl     time.Duration
	alive   context.Context
	cancel  context.CancelCauseFunc
}

// samples holds the latest background measurements until an operation consumes them.
type samples struct{ ipc, plain atomic.Int64 }

var _ lock.Locker = (*Adapter)(nil)

// Start starts an adapter, and returns when it is ready for requests.
func Start(ctx context.Context, o Options) (*Adapter, error) {
	o.HangTimeout = cmp.Or(o.HangTimeout, defaultHangTimeout)
	a := newAdapter(o)
	if err := a.launch(); err != nil {
		return nil, fmt.Errorf("starting the lock client %s: %w", o.Name, err)
	}
	timeout := startTimeoutFactor * o.HangTimeout
	select {
	case <-a.ready:
	case <-a.failed:
	case <-time.After(timeout):
		a.fail(fmt.Errorf(`did not write "- ready" within %v: check that it can connect and flushes stdout`, timeout))
	case <-ctx.Done():
		a.fail(fmt.Errorf("was interrupted during startup: %w", context.Cause(ctx)))
	}
	if err := a.Err(); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	go a.heartbeat()
	go a.watchdog()
	if o.SampleKey != nil {
		go a.sample()
	}
	return a, nil
}

func newAdapter(o Options) *Adapter {
	return &Adapter{
		options: o, stderr: &child.Tail{Size: maxTailBytes},
		ready: make(chan struct{}), failed: make(chan struct{}),
		pending: map[uint64]request{}, held: map[string]*lease{},
	}
}

// inheritedEnv returns the variables that an adapter gets from this process.
func inheritedEnv() []string {
	return slices.DeleteFunc(placement.Environ(), func(v string) bool {
		return strings.HasPrefix(v, "LOCKCOST_") // these may name other servers, or hold their passwords
	})
}

func (a *Adapter) launch() (err error) {
	a.cmd = exec.Command(a.options.Command[0], a.options.Command[1:]...)
	a.cmd.Dir = a.options.Dir
	a.cmd.Env = append(inheritedEnv(), a.options.Env...)
	a.cmd.Stderr = a.stderr
	a.cmd.WaitDelay = 100 * time.Millisecond // its child processes may keep its standard error open
	// The adapter runs on the driver's CPUs, since a production client does not share the servers' machine either.
	opts := child.Options{NewGroup: !a.options.SameGroup}
	if place := placement.Current(); place.Pinned {
		opts.CPUs = place.Driver
	}
	var out io.ReadCloser
	if a.in, out, a.exited, err = child.StartPiped(a.cmd, opts); err != nil {
		return err
	}
	go a.read(out)
	go func() {
		<-a.exited
		a.kill() // its child processes may keep its standard output open too
	}()
	return nil
}

// send writes a request and returns a buffered channel for its reply. l is the lease being
// acquired, or nil.
func (a *Adapter) send(l *lease, fields ...string) <-chan reply {
	replies := make(chan reply, 1)
	a.mu.Lock()
	a.lastID++
	id := a.lastID
	a.pending[id] = request{replies, l}
	a.mu.Unlock()
	line := strconv.FormatUint(id, 10) + " " + strings.Join(fields, " ") + "\n"
	a.writeMu.Lock()
	defer a.writeMu.Unlock()
	_, _ = io.WriteString(a.in, line) // errors surface elsewhere: read detects an exit, watchdog a hang
	return replies
}

// heartbeat sends no-op requests, which prove liveness and measure the IPC overhead.
func (a *Adapter) heartbeat() {
	for {
		start := time.Now()
		select {
		case <-a.send(nil, "nothing"):
		case <-a.failed:
			return
		}
		a.samples.ipc.Store(int64(time.Since(start)))
		a.heartbeats.Add(1)
		if !a.sleep() {
			return
		}
	}
}

// sampleInterval is the interval between background measurements.
const sampleInterval = 20 * time.Millisecond

// sleep waits for the next sample time and reports whether the adapter is still running.
func (a *Adapter) sleep() bool {
	interval := sampleInterval
	if a.options.SampleKey == nil {
		interval = a.options.HangTimeout / 10
	}
	select {
	case <-time.After(interval):
		return true
	case <-a.failed:
		return false
	}
}

// watchdog kills a hung adapter. It counts ticks rather than elapsed time, because both
// processes may have been paused.
func (a *Adapter) watchdog() {
	const ticks = 10
	tick := time.NewTicker(a.options.HangTimeout / ticks)
	defer tick.Stop()
	for missed, last := 0, int64(-1); ; {
		select {
		case <-a.failed:
			return
		case <-tick.C:
		}
		heartbeats := a.heartbeats.Load()
		missed++
		if heartbeats != last {
			missed, last = 0, heartbeats
		}
		if missed > ticks {
			a.fail(fmt.Errorf("has not responded for %v", a.options.HangTimeout))
			return
		}
	}
}

// fail kills the adapter and fails all pending requests. The first reason wins.
func (a *Adapter) fail(reason error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failure != nil {
		return
	}
	a.kill()
	child.Wait(a.exited, exitTimeout) // so that stderr is complete
	a.failure = &lock.Error{Service: "client", Class: "failed", Err: fmt.Errorf("the lock client %s (%s) %w%s",
		a.options.Name, strings.Join(a.options.Command, " "), reason, quoteStderr(a.stderr))}
	if a.closing {
		a.failure = lock.ErrClosed
	}
	close(a.failed)
}

// Err returns the error that made the adapter unusable, or nil.
func (a *Adapter) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failure
}

// kill kills the adapter. If it has its own process group, its child processes die
// too.
func (a *Adapter) kill() {
	if !a.options.SameGroup {
		_ = syscall.Kill(-a.cmd.Process.Pid, syscall.SIGKILL)
	}
	_ = a.cmd.Process.Kill()
}

// Close closes the adapter's stdin and waits for it to exit, killing it after a timeout.
// It is idempotent.
func (a *Adapter) Close() error {
	a.mu.Lock()
	a.closing = true
	a.mu.Unlock()
	_ = a.in.Close()
	child.Wait(a.exited, exitTimeout)
	a.kill() // also kills child processes that it left behind
	if !child.Wait(a.exited, exitTimeout) {
		return fmt.Errorf("lock client %s (pid %d) did not exit", a.options.Name, a.cmd.Process.Pid)
	}
	return nil
}
