package main

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

func TestEnv_Command(t *testing.T) {
	needServers(t)
	t.Setenv("LOCKCOST_ETCD", "of-another-stack:1")
	status, stdout, stderr := call(t, "env", "--quiet", "--nodes", "sentinel=1", "--",
		"sh", "-c",
		`redis-cli -u "redis://$LOCKCOST_REDIS" set key value; echo "$LOCKCOST_LEDGER ${LOCKCOST_ETCD-none}"; exit 7`)
	if status != 7 || stderr != "" {
		t.Errorf("got status %d, want 7: %s", status, stderr)
	}
	if !strings.HasPrefix(stdout, "OK\nlockcost:") || !strings.HasSuffix(stdout, "/lockcost none\n") {
		t.Errorf("the command printed %q, want OK, the ledger's DSN, and none for etcd", stdout)
	}
}

// No signal may leave the command or the servers running.
func TestEnv_Signals(t *testing.T) {
	t.Parallel()
	program := build(t)
	for name, c := range map[string]struct {
		signal syscall.Signal
		group  bool // signal the process group, as a terminal does
		status int
	}{
		"Ctrl-C":    {syscall.SIGINT, true, exitInterrupted},
		"interrupt": {syscall.SIGINT, false, exitInterrupted},
		"terminate": {syscall.SIGTERM, false, 128 + int(syscall.SIGTERM)},
		"kill":      {syscall.SIGKILL, false, -1},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			temp, file := t.TempDir(), filepath.Join(t.TempDir(), "started")
			running := func() bool { _, err := os.Stat(file); return err == nil }
			env, stderr := startUntil(t, temp, running,
				program, "env", "--nodes", "sentinel=0", "--", "sh", "-c", `touch "$1"; exec tail -f "$1"`, "sh", file)
			pid := env.Process.Pid
			if c.group {
				pid = -pid
			}
			if err := syscall.Kill(pid, c.signal); err != nil {
				t.Fatal(err)
			}
			_ = env.Wait()
			if status := env.ProcessState.ExitCode(); status != c.status {
				t.Errorf("status %d, want %d: %s", status, c.status, stderr)
			}
			checkNoProcesses(t, filepath.Dir(file))
			if c.signal == syscall.SIGKILL {
				checkNoProcesses(t, temp) // the next start removes the directory
				return
			}
			checkNoLeftovers(t, "", temp)
		})
	}
}

// cancelingWriter calls cancel once its output contains word.
type cancelingWriter struct {
	text   bytes.Buffer
	word   string
	cancel func()
}

func (c *cancelingWriter) Write(p []byte) (int, error) {
	n, err := c.text.Write(p)
	if strings.Contains(c.text.String(), c.word) {
		c.cancel()
	}
	return n, err
}

func TestEnv_NoCommand(t *testing.T) {
	needServers(t)
	for format, word := range map[string]string{"text": "export LOCKCOST_REDIS='127.0.0.1:",
		"json": `"LOCKCOST_REDIS": "127.0.0.1:`} {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		out, errs := &cancelingWriter{word: word, cancel: cancel}, new(bytes.Buffer)
		status := run(ctx, []string{"env", "--replicas=0", "--nodes=sentinel=0", "--ledger-engine=none", "--format", format},
			out, errs)
		if text := out.text.String(); status != exitOK || !strings.Contains(text, word) ||
			strings.Contains(text, "LOCKCOST_LEDGER") {
			t.Errorf("status %d, want 0, and no ledger: %s%s", status, text, errs)
		}
	}
}
