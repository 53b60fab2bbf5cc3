package etcd

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"lockcost/workloads/lock"
)

func TestClassify(t *testing.T) {
	for err, want := range map[error]string{
		context.DeadlineExceeded:           "etcd-timeout",
		rpctypes.ErrTimeout:                "etcd-timeout",
		rpctypes.ErrTimeoutDueToLeaderFail: "etcd-timeout",
		rpctypes.ErrNoLeader:               "etcd-no-leader",
		rpctypes.ErrNoSpace:                "etcd-no-space",
		rpctypes.ErrPermissionDenied:       "etcd-noperm",
		rpctypes.ErrAuthFailed:             "etcd-noauth",
		rpctypes.ErrCompacted:              "etcd-error",
		rpctypes.ErrLeaseNotFound:          "session-lost",
		context.Canceled:                   "canceled",
	} {
		err = lock.WithCleanupError(classify(err), errors.New("it could not be undone"))
		if got := lock.Kind(err); got != want {
			t.Errorf("%v: %s, want %s", err, got, want)
		}
	}
}

// Containers and local processes must run the same etcd version.
func TestImage_MatchesModuleVersion(t *testing.T) {
	module, err := os.ReadFile("../../../env/etcd/go.mod")
	if err != nil {
		t.Fatal(err)
	}
	_, version, _ := strings.Cut(Servers.Image, ":")
	if !strings.Contains(string(module), "\tgo.etcd.io/etcd/server/v3 "+version+" ") {
		t.Errorf("%s does not match the version in env/etcd/go.mod", Servers.Image)
	}
}

func TestProgram_NewestBuild(t *testing.T) {
	t.Setenv("PATH", t.TempDir())
	cache := t.TempDir()
	t.Setenv("XDG_CACHE_HOME", cache)
	if _, err := program(); err == nil {
		t.Skip("a system etcd takes precedence")
	}
	bin := filepath.Join(cache, "lockcost", "bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	for i, name := range []string{"etcd-v3.9.0", "etcd-v3.10.0", "unfinished-etcd-1"} {
		path := filepath.Join(bin, name)
		if err := os.WriteFile(path, nil, 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(path, now, now.Add(time.Duration(i)*time.Second)); err != nil {
			t.Fatal(err)
		}
	}
	if path, err := program(); filepath.Base(path) != "etcd-v3.10.0" {
		t.Errorf("got %q, %v, want etcd-v3.10.0", path, err)
	}
}
