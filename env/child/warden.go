package child

import (
	"fmt"
	"io"
	"os/exec"
	"strconv"
	"syscall"
)

// reaper kills a child when we end, on systems without a signal for that. It is
// a shell that waits for the end of a pipe. We hold the other end, which the
// system closes even if we crash.
type reaper struct {
	cmd  *exec.Cmd
	pipe io.WriteCloser
}

// startReaper starts a warden for a process, or for the process group that it leads.
func startReaper(pid int, group bool) (*reaper, error) {
	target := strconv.Itoa(pid)
	if group {
		target = "-" + target
	}
	cmd := exec.Command("/bin/sh", "-c", `read -r nothing; kill -9 "$1"`, "sh", target)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	pipe, err := cmd.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("guarding process %d: %w", pid, err)
	}
	if err := cmd.Start(); err != nil {
		return nil, fmt.Errorf("guarding process %d: %w", pid, err)
	}
	return &reaper{cmd: cmd, pipe: pipe}, nil
}

// stop ends the warden without killing the child. A nil warden is fine.
func (r *reaper) stop() {
	if r == nil {
		return
	}
	_ = r.cmd.Process.Kill()
	_ = r.cmd.Wait() // also closes the pipe, which is safe now
}
