package reexec

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockcost/env/child"
	"lockcost/env/placement"
)

// exitTimeout is how long a part may take to end when its input is closed.
const exitTimeout = 5 * time.Second

// Options say which part to start, and how.
type Options struct {
	Worker string // its name
	Config any    // as JSON
	CPUs   []int  // pins the process; empty means all CPUs that this process had at first
	Policy placement.Policy
}

// Process is a running part.
type Process struct {
	PID int

	worker string
	cmd    *exec.Cmd
	in     io.WriteCloser
	out    *json.Decoder
	pipe   io.Closer       // what out reads
	stderr *bytes.Buffer   // valid once ended is closed
	done   <-chan struct{} // closed when the process has ended
	callMu sync.Mutex      // one request at a time
	close  sync.Once
}

// Start starts a part and waits until it is ready. It decodes the part's first
// message into ready, which may be nil. An error names the part, with the
// part's reason if it gave one.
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

func launch(o Options) (*Process, error) {
	path, err := self()
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(path)
	cmd.Args[0] = "lockcost " + o.Worker
	cmd.Env = append(placement.Environ(), workerEnv+"="+o.Worker)
	p := &Process{worker: o.Worker, cmd: cmd, stderr: new(bytes.Buffer)}
	cmd.Stderr = p.stderr
	if p.in, err = cmd.StdinPipe(); err != nil {
		return nil, err
	}
	// Do not use cmd.StdoutPipe, because Wait would close it while we are
	// reading.
	out, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer w.Close()
	cmd.Stdout, p.out, p.pipe = w, json.NewDecoder(out), out
	p.done, err = child.Start(cmd, child.Options{CPUs: o.CPUs, Policy: o.Policy, NewGroup: true})
	if err != nil {
		return nil, errors.Join(err, out.Close())
	}
	p.PID = cmd.Process.Pid
	return p, nil
}

// Call sends a request and decodes the answer into reply, which may be nil.
func (p *Process) Call(ctx context.Context, request, reply any) error {
	if err := p.exchange(ctx, request, reply); err != nil {
		return fmt.Errorf("%s: %w", p.worker, err)
	}
	return nil
}

// exchange writes one value and reads the answer. If ctx ends first, it ends
// the process, because the conversation would be out of step.
func (p *Process) exchange(ctx context.Context, value, reply any) error {
	p.callMu.Lock()
	defer p.callMu.Unlock()
	done := make(chan error, 1)
	go func() { done <- p.roundTrip(value, reply) }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		p.kill()
		<-done
		return context.Cause(ctx)
	}
}

func (p *Process) roundTrip(value, reply any) error {
	// After EPIPE the part has ended, but its message may say why.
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

// exitError explains why a part does not answer.
func (p *Process) exitError(err error) error {
	select {
	case <-p.done:
	case <-time.After(time.Second):
		return err
	}
	detail := strings.TrimSpace(p.stderr.String())
	if detail == "" {
		detail = p.cmd.ProcessState.String()
	}
	return fmt.Errorf("its process %d has ended: %s", p.PID, detail)
}

// Done returns a channel that is closed when the process has ended.
func (p *Process) Done() <-chan struct{} { return p.done }

// Close ends the process and returns when it is gone. It first closes the
// input, and kills the process if that does not help. It is safe to call more
// than once.
func (p *Process) Close() error {
	p.close.Do(func() {
		_ = p.in.Close()
		select {
		case <-p.done:
		case <-time.After(exitTimeout):
			p.kill()
		}
	})
	select {
	case <-p.done:
		_ = p.pipe.Close()
		return nil
	case <-time.After(exitTimeout):
		return fmt.Errorf("the %s, process %d, does not end", p.worker, p.PID)
	}
}

func (p *Process) kill() { _ = p.cmd.Process.Kill() }
