package client

import (
	"context"
	"fmt"
	"syscall"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/reexec"
	"lockcost/workloads"
	"lockcost/workloads/clients"
)

// Holder is a client in a subprocess, which can be paused or killed while it holds locks.
type Holder struct{ *reexec.Process }

const holderName = "holder"

// Subprocesses returns the reexec worker that runs a Holder.
func Subprocesses() []reexec.Worker {
	return []reexec.Worker{reexec.NewWorker(holderName, runHolder)}
}

// holderConfig is the configuration of a holder's process.
type holderConfig struct {
	Path         string
	Clients      []clients.Client // the path's lock library, if any
	Redis        env.Redis
	RedlockNodes []string
	Services     map[string]env.Access
	Ledger       string
	Options      Options
}

// beginRequest tells a holder to start the jobs of a range of orders, and to suspend each of them at Until.
type beginRequest struct {
	First, Orders int64
	Until         Point
}

// StartHolder starts a holder, which uses the stack's Redis, other lock services
// and ledger.
func StartHolder(ctx context.Context, path workloads.Path, stack *env.Stack, opts Options) (*Holder, error) {
	h := holderConfig{
		Path: path.Label(), Redis: stack.Redis, RedlockNodes: stack.RedlockNodes, Services: stack.Services,
		Ledger: stack.Ledger, Options: opts,
	}
	h.Options.Settings.SameProcessGroup = true
	if c := path.Client(); c != nil {
		h.Clients = []clients.Client{*c}
	}
	p, err := reexec.Start(ctx, reexec.Options{Worker: holderName, Config: h}, nil)
	if err != nil {
		return nil, err
	}
	return &Holder{p}, nil
}

// Begin makes the holder lock n orders, numbered from first, and run each job until it reaches the given point.
// It returns the operations as they stand then.
func (h *Holder) Begin(ctx context.Context, first, n int64, until Point) (ops []history.Op, err error) {
	err = h.Call(ctx, beginRequest{first, n, until}, &ops)
	return ops, err
}

// Finish makes the holder run its jobs to the end, and returns their operations.
func (h *Holder) Finish(ctx context.Context) (ops []history.Op, err error) {
	err = h.Call(ctx, nil, &ops)
	return ops, err
}

// Signal sends a signal to the holder's process group, which includes its lock library.
func (h *Holder) Signal(s syscall.Signal) error {
	if err := syscall.Kill(-h.PID, s); err != nil {
		return fmt.Errorf("sending the holder %v: %w", s, err)
	}
	return nil
}

// Close terminates the holder, even a paused one.
func (h *Holder) Close() {
	_ = h.Signal(syscall.SIGCONT) // a paused process cannot exit
	_ = h.Process.Close()
	_ = h.Signal(syscall.SIGKILL) // the lock library may have survived
}

func runHolder(ctx context.Context, h holderConfig, child *reexec.Child) error {
	path, err := workloads.Find(h.Path, h.Clients...)
	if err != nil {
		return err
	}
	stack := &env.Stack{Redis: h.Redis, RedlockNodes: h.RedlockNodes, Services: h.Services, Ledger: h.Ledger}
	c, err := Open(ctx, path, stack, h.Options)
	if err != nil {
		return err
	}
	defer c.Close()
	var jobs []*Job
	return reexec.Serve(child, nil, func(begin *beginRequest) (any, error) {
		until := Point("") // run to the end, unless this is a Begin request
		if begin != nil {
			jobs, until = c.AcquireAll(ctx, begin.First, begin.Orders), begin.Until
		}
		EachGranted(jobs, func(j *Job) { j.RunTo(until) })
		var ops []history.Op
		for _, j := range jobs {
			ops = append(ops, j.Op)
		}
		return ops, nil
	})
}
