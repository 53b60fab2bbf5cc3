package processtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
)

// Version is a Redis-compatible server.
type Version struct {
	Name    string // redis, or its directory from make test-deps
	program string
}

// Installed is the system's redis-server.
var Installed = Version{Name: "redis", program: "redis-server"}

// Versions returns the servers that tests of Redis clients should use. make
// test-deps unpacks all but the first. A test of a missing one is skipped.
func Versions() []Version {
	return []Version{Installed, {"valkey-8", "valkey-server"}, {"redis-8", "redis-server"}}
}

// Program returns the path of the server's program. If it is missing, the test
// is skipped, or fails if CI is set.
func (v Version) Program(t testing.TB) string {
	t.Helper()
	program := v.program
	if v != Installed {
		envtest.Long(t)
		cache, _ := env.CacheDir()
		program = filepath.Join(cache, "lockcost", "servers", v.Name, "bin", v.program)
	}
	path, err := exec.LookPath(program)
	if err != nil {
		envtest.Missing(t, fmt.Sprintf("%s is missing: make test-deps (%v)", v.Name, err))
	}
	return path
}

// NewestValkey returns Valkey 9, which make test-deps installs too.
func NewestValkey() Version { return Version{"valkey-9", "valkey-server"} }

// NewestRedis returns Redis 8.8, which make test-deps installs too.
func NewestRedis() Version { return Version{"redis-8.8", "redis-server"} }
