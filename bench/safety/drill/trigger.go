package drill

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"syscall"
	"time"

	"lockcost/env/child"
)

// triggerGrace is how long a trigger may take to clean up. It is enough for a call to a cloud's API.
const triggerGrace = 30 * time.Second

// trigger is a running shell command. Its text and its output may contain secrets, so only
// its status goes into the record.
type trigger struct {
	group  int           // its process group
	done   chan struct{} // closed when the shell has exited
	gone   chan struct{} // closed when its children have exited too
	err    error         // the shell's error; valid once done is closed
	output child.Tail

	stopped bool // it was still running when the drill ended
	killed  bool // it was still running after the grace period
}

// exitOnTerm is prepended to the trigger's command, so that the user's EXIT trap runs after SIGTERM. Without
// it, dash would be killed by the signal and skip that trap.
const exitOnTerm = "trap 'exit 143' TERM; "

func startTrigger(command string) (*trigger, error) {
	output, input, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	defer input.Close()
	cmd := exec.Command("sh", "-c", exitOnTerm+command)
	// The pipe reaches EOF when the command's last process exits. Processes that redirect their output
	// still inherit it as the extra file.
	cmd.Stdout, cmd.Stderr, cmd.ExtraFiles = input, input, []*os.File{input}
	// A session of its own lets us signal the command's children too, and makes a password
	// prompt fail instead of hang.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := cmd.Start(); err != nil {
		return nil, errors.Join(err, output.Close())
	}
	t := &trigger{group: cmd.Process.Pid, done: make(chan struct{}), gone: make(chan struct{})}
	t.output.Size = 400
	go func() {
		defer close(t.gone)
		defer output.Close()
		_, _ = io.Copy(&t.output, output)
	}()
	go func() {
		defer close(t.done)
		t.err = cmd.Wait()
		child.Wait(t.gone, time.Second) // wait briefly for the rest of the output; a child may keep the pipe open
	}()
	return t, nil
}

// state reports whether the command is running, and whether it has failed. Both are false if t is nil.
func (t *trigger) state() (running, failed bool) {
	if t == nil {
		return false, false
	}
	select {
	case <-t.done:
		return false, t.err != nil || t.stopped
	default:
		return true, false
	}
}

// stop ends a command that is still running. Its processes get SIGTERM, so that they can undo
// their fault, and SIGKILL if they are still there after the grace period.
func (t *trigger) stop(grace time.Duration) {
	if running, _ := t.state(); !running {
		return
	}
	t.stopped = true
	deadline := time.Now().Add(grace)
	_ = syscall.Kill(-t.group, syscall.SIGTERM)
	if !child.Wait(t.done, grace) || !child.Wait(t.gone, time.Until(deadline)) {
		t.killed = syscall.Kill(-t.group, syscall.SIGKILL) == nil
	}
	<-t.done
}

// status says how the command ended.
func (t *trigger) status() string {
	switch {
	case t.killed:
		return "still running when the drill ended, and killed"
	case t.stopped:
		return "still running when the drill ended, and stopped with SIGTERM"
	case t.err != nil:
		return t.err.Error()
	}
	return "exit status 0"
}

// String returns the status with the last output.
func (t *trigger) String() string {
	if output := t.output.String(); output != "" {
		return fmt.Sprintf("%s, last output %q", t.status(), output)
	}
	return t.status() + ", no output"
}
