package processtest

import (
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/internal/assembly"
	"lockcost/env/process"
)

// In the settings of Redis and Sentinel, each of these is replaced by a free
// port.
const (
	Port      = "{port}" // the port that the server listens on
	OtherPort = "{other port}"
)

const portAttempts = 5

// Redis starts one Redis server with its own settings, each a line of
// configuration, and returns its address. The server ends with the test. If it
// is not installed, the test is skipped, or fails if CI is set.
func Redis(t testing.TB, settings ...string) (addr string) {
	t.Helper()
	return RedisOf(t, Installed, settings...)
}

// Sentinel is like Redis, for a Sentinel.
func Sentinel(t testing.TB, settings ...string) (addr string) {
	t.Helper()
	return SentinelOf(t, Installed, settings...)
}

// RedisOf is Redis with a certain version.
func RedisOf(t testing.TB, v Version, settings ...string) (addr string) {
	t.Helper()
	return startSingle(t, v, env.KindRedis, append([]string{`save ""`}, settings...))
}

// SentinelOf is Sentinel with a certain version.
func SentinelOf(t testing.TB, v Version, settings ...string) (addr string) {
	t.Helper()
	return startSingle(t, v, env.KindSentinel, settings)
}

func startSingle(t testing.TB, v Version, kind env.Kind, settings []string) string {
	t.Helper()
	p := process.Provider{RedisServer: v.Program(t)}
	var log string
	for range portAttempts { // another program may take the port before the server does
		port := freePort(t)
		other := freePort(t)
		ports := strings.NewReplacer(Port, strconv.Itoa(port), OtherPort, strconv.Itoa(other))
		s, err := p.StartSingle(t.Context(), kind, port, ports.Replace(strings.Join(settings, "\n")))
		if err != nil {
			t.Fatal(err)
		}
		if awaitListening(s) {
			t.Cleanup(func() { _ = s.Close() })
			return s.Addr
		}
		log = s.Log()
		_ = s.Close()
	}
	t.Fatalf("%s with %q does not listen:\n%s", v.Name, settings, log)
	return ""
}

// awaitListening waits until the server listens, or has exited.
func awaitListening(s *process.Single) bool {
	for deadline := time.Now().Add(envtest.Timeout); time.Now().Before(deadline); {
		select {
		case <-s.Exited:
			return false
		case <-time.After(5 * time.Millisecond):
		}
		if c, err := net.Dial("tcp", s.Addr); err == nil {
			_ = c.Close()
			return true
		}
	}
	return false
}

func freePort(t testing.TB) int {
	t.Helper()
	port, err := assembly.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return port
}
