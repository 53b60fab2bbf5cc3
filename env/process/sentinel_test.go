package process_test

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env/process"
	"lockcost/env/process/processtest"
)

// By default a Sentinel exits if it is told to monitor a hostname.
func TestSentinel_Hostname(t *testing.T) {
	for _, v := range processtest.Versions() {
		t.Run(v.Name, func(t *testing.T) {
			for setting, want := range map[string]string{
				"":                               "Failed to resolve hostname",
				"sentinel resolve-hostnames yes": "+monitor master mymaster",
			} {
				wantSentinelLog(t, v.Program(t), setting+"\nsentinel monitor mymaster localhost 1 1\n", want)
			}
		})
	}
}

// wantSentinelLog runs a Sentinel until it logs want.
func wantSentinelLog(t *testing.T, program, config, want string) {
	t.Helper()
	dir := t.TempDir()
	file := filepath.Join(dir, "sentinel.conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, "port 0\nunixsocket socket\n%s", config), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, file, "--sentinel")
	cmd.Dir, cmd.Env = dir, process.Environ()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	var log string
	for lines := bufio.NewScanner(out); !strings.Contains(log, want) && lines.Scan(); {
		log += lines.Text() + "\n"
	}
	cancel()
	_ = cmd.Wait() // it has failed or was killed
	if !strings.Contains(log, want) {
		t.Errorf("with the configuration %q the log is\n%swant it to contain %q", config, log, want)
	}
}
