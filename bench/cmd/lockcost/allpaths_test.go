package main

import (
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency/runstore"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/lock/zookeeper"
)

// Every path makes progress under contention, and unsupported ones are recorded as
// skipped.
func TestRun_AllPathsOnHotKeys(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	needServers(t)
	for _, service := range []*env.ServerKind{etcd.Servers, zookeeper.Servers, postgres.Servers} {
		processtest.Program(t, service.Program)
	}
	dir := filepath.Join(t.TempDir(), "run")
	table, _ := callDone(t, "run", "--paths", "all,fencing:token=zookeeper,etcd:guard=token", "--keys", "2",
		"--acquire-timeout", "500ms", "--rate", "20", "--rounds", "1", "--duration", "1s", "--warmup", "0s",
		"--nodes", "redlock=3", "--out", dir, "--quiet")
	record := must(runstore.Runs.Load(dir))(t)
	seen := map[string]bool{}
	for _, e := range record.Entries {
		seen[e.Path] = true
		if e.Kind == "" || !e.Control && !strings.Contains(table, e.Path) {
			t.Errorf("%s: got kind %q, want a kind and a row in the summary", e.Label(), e.Kind)
		}
		if round := e.Rounds[0]; round.Granted == 0 {
			t.Errorf("%s: got no grants, want some; errors: %v", e.Label(), round.Errors)
		}
		lockless := e.Control || e.Lockless()
		if e.Control != (e.Durability == nil) || lockless != (e.Durability.String() == "no lock") ||
			!e.Control && e.Durability.Ledger == "" {
			t.Errorf("%s: got durability %+v, want none for a control, else the ledger's and \"no lock\" = %v",
				e.Label(), e.Durability, lockless)
		}
		if failure := e.Rounds[0].AuditFailure; failure != "" {
			t.Errorf("%s: got audit failure %q, want none", e.Label(), failure)
		}
	}
	if record.Anomalies != nil {
		t.Errorf("got anomalies %v, want none", record.Anomalies)
	}
	for _, path := range []string{"watchdog", "redlock", "etcd", "zookeeper", "optimistic", "combined"} {
		if !seen[path] {
			t.Errorf("%s was not run", path)
		}
	}
	if !seen["waitaof"] && (len(record.Plan.NotRun) != 1 || !strings.Contains(record.Plan.NotRun[0], "WAITAOF")) {
		t.Errorf("waitaof was not run, but the skipped paths are %q", record.Plan.NotRun)
	}
}

// AOF is enabled only for the path that needs it.
func TestRun_WaitAOF(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	needServers(t)
	for _, v := range processtest.Versions() {
		if v == processtest.Installed {
			continue
		}
		dir := filepath.Join(t.TempDir(), "run")
		callDone(t, "run", "--paths", "setnx,waitaof", "--redis-server", v.Program(t), "--ledger-engine", "none",
			"--rate", "100", "--rounds", "1", "--duration", "1s", "--warmup", "0s", "--out", dir, "--quiet")
		record := must(runstore.Runs.Load(dir))(t)
		for _, e := range record.Entries {
			want := map[string]int{"setnx": 0, "waitaof": 2}
			if disks, owned := want[e.Path]; owned && (e.Rounds[0].Granted == 0 || e.Durability.Disk != disks) {
				t.Errorf("%s: %s: got %d grants on %d disks, want some on %d",
					v.Name, e.Path, e.Rounds[0].Granted, e.Durability.Disk, disks)
			}
		}
	}
}
