// Package child starts processes that never outlive this one, even if it crashes.
package child

import (
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"syscall"

	"lockcost/env/placement"
)

// Options configure a child process.
type Options struct {
	CPUs   []int // CPU affinity; empty means this process's original affinity
	Policy placement.Policy
	// NewGroup gives the child its own process group, so that Ctrl-C does not reach it.
	NewGroup   bool
	Credential *syscall.Credential // nil means the current user
}

// Start starts cmd. The channel is closed once the child has exited and cmd.ProcessState
// is set. Do not call cmd.Wait.
func Start(cmd *exec.Cmd, o Options) (exited <-chan struct{}, err error) {
	cmd.SysProcAttr = attributes(o)
	started, done := make(chan error, 1), make(chan struct{})
	go supervise(cmd, o, started, done)
	return done, <-started
}

// supervise starts the child and waits for it on the same thread. On Linux a child
// inherits that thread's affinity and priority, and is killed when the thread exits.
func supervise(cmd *exec.Cmd, o Options, started chan<- error, done chan<- struct{}) {
	runtime.LockOSThread() // never unlocked, so that the thread and its settings end with this goroutine
	defer close(done)
	if err := placement.ConfigureThread(o.CPUs, o.Policy); err != nil && !errors.Is(err, errors.ErrUnsupported) {
		started <- fmt.Errorf("setting CPU affinity and priority: %w", err)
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
