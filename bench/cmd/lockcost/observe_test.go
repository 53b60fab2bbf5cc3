package main

import (
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
)

const fixedTTLClient = "--client=mine=bash testdata/adapter.bash"

const observedFixedTTL = "Observed: mine sends no WAIT, does not renew its lease of 30s and releases only its own lock."

func TestRun_ObservesACustomClient(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr := processtest.Start(t, env.Spec{Replicas: 1}).Redis.Primary
	_, output, record := shortRun(t, "--redis", addr, "--paths=mine", fixedTTLClient,
		"--rate=10", "--duration=500ms", "--details")
	if record == nil || !strings.Contains(output, observedFixedTTL) || !strings.Contains(output, "memory of 1/2") {
		t.Errorf("want %q and memory of 1/2:\n%s", observedFixedTTL, output)
	}
	checkNoKeys(t, addr)
}

func TestRun_RefusesAReleaseThatIgnoresTheOwner(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	addr := processtest.Redis(t)
	refused(t, exitViolation, "its release deleted that of the next holder",
		"--redis", addr, "--paths=mine", fixedTTLClient+" del", "--ttl=30ms", "--hold=40ms")
	checkNoKeys(t, addr)
}

func TestRun_SaysThatTheJobOutlastsTheTTL(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	status, output, _ := shortRun(t, "--redis", processtest.Redis(t), "--paths=setnx", "--ttl=30ms", "--hold=40ms",
		"--rate=100", "--duration=500ms")
	if want := "because a job with --hold 40ms outlasts the TTL of 30ms"; status != exitViolation ||
		!strings.Contains(output, want) {
		t.Errorf("exit status %d, want %d and %q:\n%s", status, exitViolation, want, output)
	}
}

func TestRun_SlowReplicaIsMeasured(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	s := processtest.Start(t, env.Spec{Replicas: 1})
	if err := s.Faults.Pause("replica-1"); err != nil {
		t.Fatal(err)
	}
	_, output, record := shortRun(t, "--redis", s.Redis.Primary, "--paths=setnx-wait", "--rate=100", "--duration=500ms")
	if record == nil {
		t.Errorf("got no results:\n%s", output)
	}
}

func TestFailover_CustomClientWithAFixedTTL(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	dir := t.TempDir()
	_, stdout, stderr := call(t, "failover", "--out", dir, "--quick", "--scenario=holder-cut-off,eviction",
		"--paths=mine", fixedTTLClient, "--ttl=8s") // which is watched to its end
	record, err := safety.Failovers.Load(dir)
	if want := "does not renew its lease of 8s"; err != nil || !strings.Contains(stdout, want) {
		t.Fatalf("got %v, want a record and %q:\n%s%s", err, want, stdout, stderr)
	}
	for _, s := range record.Scenarios {
		if s.Scenario == "holder-cut-off" {
			t.Errorf("ran %s, which is for clients that renew their lease", s.Label())
		}
	}
}
