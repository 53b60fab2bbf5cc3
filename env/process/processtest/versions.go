package processtest

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"

	"lockcost/env/envtest"
	"lockcost/env/programs"
)

// Version is a Redis-compatible server.
type Version struct {
	Name    string // redis, or its directory from make test-deps
	program string
}

// Installed is the server that lockcost uses by default.
var Installed = Version{Name: "redis"}

// Versions returns the servers that tests of Redis clients should use. make
// test-deps unpacks all but the first. A test of a missing one is skipped.
func Versions() []Version {
	return []Version{Installed, {"valkey-8", "valkey-server"}, {"redis-8", "redis-server"}}
}

// Program returns the path of the server's program. If it is missing, the test
// is skipped, or fails if CI is set.
func (v Version) Program(t testing.TB) string {
	t.Helper()
	if v == Installed {
		return Program(t, programs.RedisServer)
	}
	envtest.Long(t)
	cache, _ := programs.CacheDir() // on failure, the program is missing
	path, err := exec.LookPath(filepath.Join(cache, "servers", v.Name, "bin", v.program))
	if err != nil {
		envtest.Missing(t, fmt.Sprintf("%s is missing: make test-deps (%v)", v.Name, err))
	}
	return path
}

// NewestValkey returns Valkey 9, which make test-deps installs too.
func NewestValkey() Version { return Version{"valkey-9", "valkey-server"} }

// NewestRedis returns Redis 8.8, which make test-deps installs too.
func NewestRedis() Version { return Version{"redis-8.8", "redis-server"} }
