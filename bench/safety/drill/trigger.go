package drill

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// trigger is a running shell command. Its text and its output may contain secrets, so only
// its status goes into the record.
type trigger struct {
	cancel context.CancelFunc
	done   chan struct{}

	// Valid once done is closed:
	status string
	failed bool
	killed bool // it was still running when the drill ended
	output tail
}

// checkTrigger checks the syntax of a command without running it.
func checkTrigger(command string) error {
	if command == "" {
		return nil
	}
	if out, err := exec.Command("sh", "-n", "-c", command).CombinedOutput(); err != nil {
		return fmt.Errorf("--trigger: %s (%w)", strings.TrimSpace(string(out)), err)
	}
	return nil
}

func startTrigger(ctx context.Context, command string) *trigger {
	ctx, cancel := context.WithCancel(ctx)
	t := &trigger{cancel: cancel, done: make(chan struct{})}
	cmd := exec.CommandContext(ctx, "sh", "-c", command)
	cmd.Stdout, cmd.Stderr = &t.output, &t.output
	// A session of its own lets us kill the command's children too, and makes a password
	// prompt fail instead of hang.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	cmd.WaitDelay = time.Second // a background child may keep the output open
	go func() {
		defer close(t.done)
		err := cmd.Run()
		t.failed = err != nil && !errors.Is(err, exec.ErrWaitDelay)
		switch {
		case !t.failed:
			t.status = "exit status 0"
		case ctx.Err() != nil:
			t.killed = true
			t.status = fmt.Sprintf("still running when the drill ended (%v)", err)
		default:
			t.status = err.Error()
		}
	}()
	return t
}

// state reports whether the command is running, and whether it has failed. A nil trigger
// does neither.
func (t *trigger) state() (running, failed bool) {
	if t == nil {
		return false, false
	}
	select {
	case <-t.done:
		return false, t.failed
	default:
		return true, false
	}
}

// stop kills the command if it is still running, and waits for it.
func (t *trigger) stop() {
	t.cancel()
	<-t.done
}

// String describes how the command ended.
func (t *trigger) String() string {
	if output := strings.TrimSpace(strings.ToValidUTF8(string(t.output), "")); output != "" {
		return fmt.Sprintf("%s, last output %q", t.status, output)
	}
	return t.status + ", no output"
}

// tail is a writer that keeps the last bytes.
type tail []byte

func (t *tail) Write(p []byte) (int, error) {
	const size = 400
	*t = append(*t, p...)
	*t = (*t)[max(0, len(*t)-size):]
	return len(p), nil
}
