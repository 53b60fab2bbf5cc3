package failover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
	"lockcost/workloads"
)

// Redisson waits for replicas, and yet grants locks that none has if the fault lasts long enough.
func TestRedisson_GrantsWithoutReplica(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t, "")
	for scenario, settings := range map[string]string{
		"crash-unreplicated": "checkLockSyncedSlaves: false\nslavesSyncTimeout: 3000\n",
		"crash-disconnected": "checkLockSyncedSlaves: true\n",
	} {
		t.Run(scenario, func(t *testing.T) {
			envtest.Weekly(t, "crash-disconnected")
			t.Parallel()
			file := filepath.Join(t.TempDir(), "redisson.yaml")
			if err := os.WriteFile(file, []byte(settings), 0o600); err != nil {
				t.Fatal(err)
			}
			c := newCell(t, scenario, "redisson")
			c.path = c.path.WithConfig(file)
			mustRun(t, c, common).expect(t, events{safety.DoubleGrant: some, safety.ChargedTwice: some})
		})
	}
}

// A scenario forces a short lease on a client. It must not do so if the client's own locks never expire.
func TestRequireExpiry(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	file := filepath.Join(t.TempDir(), "redis-py.json")
	if err := os.WriteFile(file, []byte(`{"lock": {"timeout": null}}`), 0o600); err != nil {
		t.Fatal(err)
	}
	c := newCell(t, "holder-killed", "redis-py")
	settings := c.plan.settings()
	settings.Prefix = "lockcost:probe:"
	paths, err := workloads.Observe(t.Context(), processtest.Start(t, env.Spec{}), settings,
		[]workloads.Path{c.path.WithConfig(file)})
	if err != nil {
		t.Fatal(err)
	}
	c.path = paths[0]
	o, err := runAttempt(t, c, newShared(t, ""), 1)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(o.trial.Inconclusive, "never expire") {
		t.Errorf("inconclusive %q with events %v, want the lease as the reason", o.trial.Inconclusive, o.trial.Events)
	}
}

// A client that the trial's timeout cuts off while it waits for replicas has refused nothing.
func TestStall_CutOffIsNoRefusal(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := newCell(t, "crash-unreplicated", "setnx-wait")
	c.plan.WaitTimeout = 3 * time.Second
	o, err := runAttempt(t, c, newShared(t, ""), 1)
	if err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(o.trial.Inconclusive, "--attempt-timeout") {
		t.Errorf("inconclusive %q with errors %v, want the timeout as the reason", o.trial.Inconclusive, o.trial.Errors)
	}
}
