package reexec

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockcost/env/child"
	"lockcost/env/placement"
)

// exitTimeout is how long a worker may take to exit after its stdin is closed.
const exitTimeout = 5 * time.Second

// Options configure Start.
type Options struct {
	Worker     string // the worker's name
	Config     any    // sent as JSON
	CPUs       []int  // CPU affinity; empty means this process's original affinity
	ShortSlice bool   // see child.Options
	// Idle is for a worker that has nothing to clean up, and runs only when nothing else does. It stays in this process's
	// group, so that Ctrl-Z suspends it too. Nothing waits for its exit, which takes seconds on a busy CPU.
	Idle bool
}

// Process is a running worker.
type Process struct {
	PID int

	worker string
	idle   bool
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *json.Decoder
	pipe   io.ReadCloser   // the pipe that out reads from
	stderr *bytes.Buffer   // valid once done is closed
	done   <-chan struct{} // closed when the process has exited
	callMu sync.Mutex      // one request at a time
}

// Start starts a worker and waits for its ready message, which it decodes into ready
// unless that is nil.
func Start(ctx context.Context, o Options, ready any) (*Process, error) {
	p, err := launch(o)
	if err != nil {
		return nil, fmt.Errorf("starting the %s: %w", o.Worker, err)
	}
	if err := p.exchange(ctx, o.Config, ready); err != nil {
		return nil, errors.Join(fmt.Errorf("starting the %s: %w", o.Worker, err), p.Close())
	}
	return p, nil
}

func launch(o Options) (_ *Process, err error) {
	path := "/proc/self/exe" // works even if go run or a rebuild has removed the file
	if runtime.GOOS != "linux" {
		if path, err = os.Executable(); err != nil {
			return nil, err
		}
	}
	cmd := exec.Command(path)
	cmd.Args[0] = "lockcost " + o.Worker
	cmd.Env = append(placement.Environ(), workerEnv+"="+o.Worker)
	p := &Process{worker: o.Worker, idle: o.Idle, cmd: cmd, stderr: new(bytes.Buffer)}
	cmd.Stderr = p.stderr
	p.in, p.pipe, p.done, err = child.StartPiped(cmd, child.Options{
		CPUs: o.CPUs, ShortSlice: o.ShortSlice, NewGroup: !o.Idle,
	})
	if err != nil {
		return nil, err
	}
	p.PID = cmd.Process.Pid
	p.out = json.NewDecoder(p.pipe)
	return p, nil
}

// Call sends a request and decodes the answer into reply, which may be nil.
func (p *Process) Call(ctx context.Context, request, reply any) error {
	if err := p.exchange(ctx, request, reply); err != nil {
		return fmt.Errorf("%s: %w", p.worker, err)
	}
	return nil
}

// exchange is like roundTrip, but can be canceled. Cancellation kills the worker, because requests and replies
// would be out of sync afterwards.
func (p *Process) exchange(ctx context.Context, value, reply any) error {
	p.callMu.Lock()
	defer p.callMu.Unlock()
	stop := context.AfterFunc(ctx, p.kill)
	err := p.roundTrip(value, reply)
	if !stop() {
		return context.Cause(ctx)
	}
	return err
}

func (p *Process) roundTrip(value, reply any) error {
	// After EPIPE the worker has exited, but may have left an error message.
	if err := json.NewEncoder(p.in).Encode(value); err != nil && !errors.Is(err, syscall.EPIPE) {
		return p.exitError(err)
	}
	var m message
	if err := p.out.Decode(&m); err != nil {
		return p.exitError(err)
	}
	if m.Error != "" {
		return errors.New(m.Error)
	}
	if reply == nil {
		return nil
	}
	return json.Unmarshal(m.Value, reply)
}

// exitError replaces an I/O error with the reason that the worker exited, if it has.
func (p *Process) exitError(err error) error {
	if p.idle || !child.Wait(p.done, time.Second) {
		return err
	}
	detail := cmp.Or(strings.TrimSpace(p.stderr.String()), p.cmd.ProcessState.String())
	return fmt.Errorf("process %d exited: %s", p.PID, detail)
}

// Done returns a channel that is closed when the process has exited.
func (p *Process) Done() <-chan struct{} { return p.done }

// Close closes the worker's stdin and waits for it to exit, killing it after a timeout. An
// idle worker is only killed. Close is idempotent.
func (p *Process) Close() error {
	if p.idle {
		p.kill()
		return nil
	}
	_ = p.in.Close()
	if !child.Wait(p.done, exitTimeout) {
		p.kill()
	}
	if !child.Wait(p.done, exitTimeout) {
		return fmt.Errorf("%s (pid %d) did not exit", p.worker, p.PID)
	}
	_ = p.pipe.Close()
	return nil
}

func (p *Process) kill() {
	_ = p.cmd.Process.Kill()
	if p.idle {
		_ = p.pipe.Close() // a read would otherwise last until the exit
	}
}
