// Package child starts processes that end when this process ends, even if it
// crashes.
package child

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"

	"lockcost/env/placement"
)

// Options say how a child runs.
type Options struct {
	CPUs   []int // pins the child; empty means all CPUs that this process had at first
	Policy placement.Policy
	// NewGroup gives the child its own process group, so that Ctrl-C in a
	// terminal does not reach it.
	NewGroup   bool
	Credential *syscall.Credential // the child's user; nil for ours
}

// Start starts cmd. The channel is closed when the child has ended; then
// cmd.ProcessState says how. Do not call cmd.Wait.
func Start(cmd *exec.Cmd, o Options) (exited <-chan struct{}, err error) {
	cmd.SysProcAttr = attributes(o)
	started, done := make(chan error, 1), make(chan struct{})
	go supervise(cmd, o, started, done)
	return done, <-started
}

// supervise starts the child and waits for its end on the same thread. On Linux a
// child inherits this thread's CPUs and priority, and is killed when the thread
// ends.
func supervise(cmd *exec.Cmd, o Options, started chan<- error, done chan<- struct{}) {
	runtime.LockOSThread() // never unlocked, so that the thread and its settings end with this goroutine
	defer close(done)
	if err := placement.ConfigureThread(o.CPUs, o.Policy); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		started <- fmt.Errorf("placing it: %w", err)
		return
	}
	if err := cmd.Start(); err != nil {
		started <- err
		return
	}
	var r *reaper
	if !diesWithParent {
		var err error
		if r, err = startReaper(cmd.Process.Pid, o.NewGroup); err != nil {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
			started <- err
			return
		}
	}
	started <- nil
	_ = cmd.Wait()
	r.stop()
}
