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
	for _, p := range record.Paths {
		seen[p.Path] = true
		if p.Kind == "" || !p.Control && !strings.Contains(table, p.Path) {
			t.Errorf("%s: got kind %q, want a kind and a row in the summary", p.Label(), p.Kind)
		}
		if run := p.Runs[0]; run.Granted == 0 {
			t.Errorf("%s: got no grants, want some; errors: %v", p.Label(), run.Errors)
		}
		lockless := p.Control || p.Lockless()
		if p.Control != (p.Durability == nil) || lockless != (p.Durability.String() == "no lock") ||
			!p.Control && p.Durability.Ledger == "" {
			t.Errorf("%s: got durability %+v, want none for a control, else the ledger's and \"no lock\" = %v",
				p.Label(), p.Durability, lockless)
		}
		if failure := p.Runs[0].AuditFailure; failure != "" {
			t.Errorf("%s: got audit failure %q, want none", p.Label(), failure)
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
		for _, p := range record.Paths {
			want := map[string]int{"setnx": 0, "waitaof": 2}
			if disks, owned := want[p.Path]; owned && (p.Runs[0].Granted == 0 || p.Durability.Disk != disks) {
				t.Errorf("%s: %s: got %d grants on %d disks, want some on %d",
					v.Name, p.Path, p.Runs[0].Granted, p.Durability.Disk, disks)
			}
		}
	}
}
