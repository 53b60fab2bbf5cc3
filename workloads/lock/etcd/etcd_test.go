package etcd

import (
	"context"
	"errors"
	"os"
	"strings"
	"testing"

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
		rpctypes.ErrInvalidAuthToken:       "etcd-noauth",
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
