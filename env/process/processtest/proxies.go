package processtest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"lockcost/env"
	"lockcost/env/child"
	"lockcost/env/envtest"
	"lockcost/env/internal/assembly"
)

const haproxyConfig = `global
  maxconn 2000
  nbthread 1
listen redis
  bind %s
  mode tcp
  balance roundrobin
  timeout connect 5s
  timeout check 5s
  timeout client 1h
  timeout server 1h
  option tcp-check
  tcp-check send "ROLE\r\nQUIT\r\n"
  tcp-check expect string master
  default-server check inter 100ms rise 1 fall 3 on-marked-down shutdown-sessions
`

// HAProxy starts an HAProxy that routes to whichever backend is the primary, and returns its
// address. About 300 ms after a primary is demoted, it closes the connections to it. The test
// becomes a long test.
func HAProxy(t testing.TB, backends ...string) (addr string) {
	t.Helper()
	addr = assembly.Loopback(freePort(t))
	config := fmt.Sprintf(haproxyConfig, addr)
	for i, backend := range backends {
		config += fmt.Sprintf("  server redis-%d %s\n", i+1, backend)
	}
	startProxy(t, config, "haproxy", "-db", "-f")
	// Every backend counts as up until its first check.
	envtest.Eventually(t, "HAProxy routes only to the primary", func() error {
		for range backends {
			c := env.Redis{}.Client(addr)
			role, err := c.Do(t.Context(), "role").Slice()
			_ = c.Close()
			if err != nil {
				return err
			}
			if role[0] != "master" {
				return fmt.Errorf("got role %v", role[0])
			}
		}
		return nil
	})
	return addr
}

// Twemproxy starts a twemproxy that shards keys over the backends, and returns its address.
// The test becomes a long test.
func Twemproxy(t testing.TB, backends ...string) (addr string) {
	t.Helper()
	addr = assembly.Loopback(freePort(t))
	config := "locks:\n  listen: " + addr + "\n  redis: true\n  servers:\n"
	for _, backend := range backends {
		config += "    - " + backend + ":1\n"
	}
	startProxy(t, config, "nutcracker", "-a", "127.0.0.1", "-s", strconv.Itoa(freePort(t)), "-c")
	envtest.Eventually(t, "twemproxy answers", func() error {
		_, err := env.Probe(t.Context(), env.Redis{Primary: addr})
		return err
	})
	return addr
}

// startProxy runs a program until the test ends. Its last argument is the config file.
func startProxy(t testing.TB, config, program string, args ...string) {
	t.Helper()
	envtest.Long(t)
	path, err := exec.LookPath(program)
	if err != nil {
		path, err = exec.LookPath(filepath.Join("/usr/sbin", program))
	}
	if err != nil {
		envtest.Missing(t, &env.MissingError{Program: program, Package: program})
	}
	file := filepath.Join(t.TempDir(), "config")
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	var log bytes.Buffer
	cmd := exec.Command(path, append(args, file)...)
	cmd.Stderr = &log
	exited, err := child.Start(cmd, child.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		<-exited
		if t.Failed() {
			t.Logf("%s:\n%s", program, &log)
		}
	})
}
