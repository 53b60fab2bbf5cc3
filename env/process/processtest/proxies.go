package processtest

import (
	"fmt"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/programs"
)

const haproxyConfig = `global
  maxconn 2000
  nbthread 1
listen redis
  bind 127.0.0.1:{port}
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

// HAProxy starts an HAProxy that routes to whichever backend is the primary, and returns its address. About 300 ms
// after a primary is demoted, HAProxy closes the connections to it. The test is marked as long (see envtest.Long).
func HAProxy(t testing.TB, backends ...string) (addr string) {
	t.Helper()
	config := haproxyConfig
	for i, backend := range backends {
		config += fmt.Sprintf("  server redis-%d %s\n", i+1, backend)
	}
	addr = Serve(t, "haproxy", "haproxy", config, "-db", "-f", configFile)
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

// Twemproxy starts a twemproxy that shards keys over the backends, and returns its address. The test is marked as
// long (see envtest.Long).
func Twemproxy(t testing.TB, backends ...string) (addr string) {
	t.Helper()
	config := "locks:\n  listen: 127.0.0.1:" + Port + "\n  redis: true\n  servers:\n"
	for _, backend := range backends {
		config += "    - " + backend + ":1\n"
	}
	addr = Serve(t, "nutcracker", "nutcracker", config,
		"-a", "127.0.0.1", "-s", freePort(t), "-o", "log", "-c", configFile)
	envtest.Eventually(t, "twemproxy answers", func() error {
		_, err := env.Probe(t.Context(), env.Redis{Primary: addr})
		return err
	})
	return addr
}

// Serve runs a program from the Debian package pkg until the test ends, and returns its address. It writes
// config to server.conf in the program's working directory, with free ports in place of the placeholders Port
// and OtherPort. It marks the test as long (see envtest.Long).
func Serve(t testing.TB, program, pkg, config string, args ...string) (addr string) {
	t.Helper()
	envtest.Long(t)
	path := Program(t, programs.Program{Names: []string{program}, Package: programs.Package{Title: program, APT: pkg}})
	return serve(t, path, config, args...)
}
