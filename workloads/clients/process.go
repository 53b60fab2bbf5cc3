package clients

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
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
	// patience is how long an adapter may leave the simplest request unanswered.
	// After that, we treat it as hung. Even a long garbage collection is shorter.
	patience = 10 * time.Second
	// startPatience is how many times as long it may take to start, because many
	// JVMs may start at the same time.
	startPatience = 6
	endTimeout    = 5 * time.Second
)

// Options say how an adapter runs.
type Options struct {
	Name    string
	Command []string
	Dir     string   // working folder of the adapter; "" for ours
	Env     []string // added to our environment
	// Together keeps the adapter in our process group, so that a signal to the
	// group stops both.
	Together bool
	// Sampled turns on the measurements for Trace.
	Sampled  bool
	Patience time.Duration // 0 for ten seconds
}

// Adapter is a running program around a lock library. It takes and releases locks
// for us. README.md explains the lines that we exchange.
type Adapter struct {
	options Options
	cmd     *exec.Cmd
	in      io.WriteCloser
	writing sync.Mutex
	words   *lastWords
	exited  <-chan struct{} // closed when the process has ended
	ready   chan struct{}   // closed when it is ready for requests

	mu      sync.Mutex
	last    uint64 // the latest request id
	asked   map[uint64]request
	free    []int // workers without a lock
	workers int
	held    map[string]*lease // by key
	failure error
	closing bool

	failed  chan struct{} // closed when failure is set
	beats   atomic.Int64  // number of answers to the simplest request
	samples samples
}

// Start starts an adapter, and returns when it is ready for requests.
func Start(ctx context.Context, o Options) (*Adapter, error) {
	if o.Patience == 0 {
		o.Patience = patience
	}
	a := &Adapter{
		options: o, words: new(lastWords), ready: make(chan struct{}), failed: make(chan struct{}),
		asked: map[uint64]request{}, held: map[string]*lease{},
	}
	if err := a.launch(); err != nil {
		return nil, fmt.Errorf("starting the lock client %s: %w", o.Name, err)
	}
	within := startPatience * o.Patience
	select {
	case <-a.ready:
	case <-a.failed:
	case <-time.After(within):
		a.fail(fmt.Errorf(`did not write "- ready" within %v: check that it reaches its servers, and flushes its output after each line`, within))
	case <-ctx.Done():
		a.fail(fmt.Errorf("was stopped before it was ready: %w", context.Cause(ctx)))
	}
	if err := a.Err(); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	go a.beat()
	go a.listen()
	if o.Sampled {
		go a.sample()
	}
	return a, nil
}

func (a *Adapter) launch() (err error) {
	a.cmd = exec.Command(a.options.Command[0], a.options.Command[1:]...)
	a.cmd.Dir = a.options.Dir
	a.cmd.Env = append(placement.Environ(), a.options.Env...)
	a.cmd.Stderr = a.words
	a.cmd.WaitDelay = 100 * time.Millisecond // its child processes may keep its standard error open
	if a.in, err = a.cmd.StdinPipe(); err != nil {
		return err
	}
	// We do not use cmd.StdoutPipe, because Wait would close it while we still
	// read.
	out, w, err := os.Pipe()
	if err != nil {
		return err
	}
	defer w.Close()
	a.cmd.Stdout = w
	// The adapter runs on the driver's CPUs: in production, a lock client is not on
	// the machine of the servers either. It has the driver's priority there. With
	// less, it gets no CPU while a driver is busy: a JVM was silent for ten seconds.
	where := child.Options{Grouped: !a.options.Together}
	if place := placement.Current(); place.Pinned {
		where.CPUs, where.Policy = place.Driver, placement.Preferred
	}
	a.exited, err = child.Start(a.cmd, where)
	if err != nil {
		return errors.Join(err, out.Close())
	}
	go a.read(out)
	go func() {
		<-a.exited
		a.kill() // its child processes may keep its standard output open too
	}()
	return nil
}

// ask sends a request. The reply arrives on the channel. You do not have to read
// it. l is the lease that an acquire asks for; nil for other requests.
func (a *Adapter) ask(l *lease, words ...string) <-chan reply {
	answer := make(chan reply, 1)
	a.mu.Lock()
	a.last++
	id := a.last
	a.asked[id] = request{answer, l}
	a.mu.Unlock()
	line := strconv.FormatUint(id, 10) + " " + strings.Join(words, " ") + "\n"
	a.writing.Lock()
	defer a.writing.Unlock()
	_, _ = io.WriteString(a.in, line) // if the adapter does not read, it has ended or hangs, and we notice both elsewhere
	return answer
}

// beat sends the simplest request again and again. This measures the time to the
// adapter and back, and shows that the adapter is alive.
func (a *Adapter) beat() {
	for {
		begun := time.Now()
		select {
		case <-a.ask(nil, "nothing"):
		case <-a.failed:
			return
		}
		a.samples.way.Store(int64(time.Since(begun)))
		a.beats.Add(1)
		if !a.rest() {
			return
		}
	}
}

// sampleEvery is the time between two measurements of each part of a lock.
const sampleEvery = 20 * time.Millisecond

// rest waits until the next measurement is due. It returns false if the adapter has
// failed.
func (a *Adapter) rest() bool {
	every := sampleEvery
	if !a.options.Sampled {
		every = a.options.Patience / 10
	}
	select {
	case <-time.After(every):
		return true
	case <-a.failed:
		return false
	}
}

// listen kills an adapter that no longer answers. It counts ticks instead of
// measuring time, because a signal may have stopped both of us for a while.
func (a *Adapter) listen() {
	const ticks = 10
	tick := time.NewTicker(a.options.Patience / ticks)
	defer tick.Stop()
	for silent, heard := 0, int64(-1); ; {
		select {
		case <-a.failed:
			return
		case <-tick.C:
		}
		beats := a.beats.Load()
		if silent++; beats != heard {
			silent, heard = 0, beats
		}
		if silent > ticks {
			a.fail(fmt.Errorf("has not answered for %v", a.options.Patience))
			return
		}
	}
}

// fail kills the adapter and wakes everybody who waits for it. Only the first
// reason is kept.
func (a *Adapter) fail(reason error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.failure != nil {
		return
	}
	a.kill()
	select {
	case <-a.exited: // so that we have all that it wrote to its standard error
	case <-time.After(endTimeout):
	}
	a.failure = &lock.Error{Kind: "client-failed", Err: fmt.Errorf("the lock client %s (%s) %w%s",
		a.options.Name, strings.Join(a.options.Command, " "), reason, a.words)}
	if a.closing {
		a.failure = lock.ErrClosed
	}
	close(a.failed)
}

// Err returns the reason why the adapter cannot be used any more, or nil if it
// still works.
func (a *Adapter) Err() error {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.failure
}

// kill kills the adapter. If it has its own process group, its child processes die
// too.
func (a *Adapter) kill() {
	if !a.options.Together {
		_ = syscall.Kill(-a.cmd.Process.Pid, syscall.SIGKILL)
	}
	_ = a.cmd.Process.Kill()
}

// Close closes the adapter's input so that it exits, and kills it if it does not.
// It returns when the process has ended. You can call it more than once.
func (a *Adapter) Close() error {
	a.mu.Lock()
	a.closing = true
	a.mu.Unlock()
	_ = a.in.Close()
	select {
	case <-a.exited:
	case <-time.After(endTimeout):
	}
	a.kill() // also kills child processes that it left behind
	select {
	case <-a.exited:
		return nil
	case <-time.After(endTimeout):
		return fmt.Errorf("the lock client %s, process %d, does not end", a.options.Name, a.cmd.Process.Pid)
	}
}

// lastWords keeps the end of an adapter's standard error.
type lastWords struct {
	mu   sync.Mutex
	text []byte
}

const mostWords = 2000 // bytes

func (w *lastWords) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text = append(w.text, p...)
	w.text = w.text[max(0, len(w.text)-mostWords):]
	return len(p), nil
}

// String returns the text to append to an error.
func (w *lastWords) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	if text := strings.TrimSpace(string(w.text)); text != "" {
		return ". Its last words:\n" + text
	}
	return ". It wrote nothing to its standard error."
}
