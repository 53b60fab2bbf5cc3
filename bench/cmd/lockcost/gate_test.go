package main

import (
	"fmt"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency/runstore"
)

// shortGate returns the arguments of a run that takes about a second for each round.
func shortGate(args ...string) []string {
	return append(strings.Fields("run --paths setnx --duration 300ms --warmup 0s --op-timeout 10s --quiet"), args...)
}

func TestRun_HighestRate(t *testing.T) {
	t.Parallel()
	dir, file := t.TempDir(), configFile(t, "rate: [100, 60, 30]")
	callDone(t, shortGate("--redis", processtest.Redis(t), "--rounds", "1", "--config", file, "--out", dir)...)
	for _, e := range must(runstore.Runs.Load(dir))(t).Entries {
		if e.RatePerS != 100 {
			t.Errorf("%s was measured at %v/s, want 100", e.Label(), e.RatePerS)
		}
	}
}

func TestRun_DatabaseInSentinelAddress(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	r := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1}).Redis
	admin := r.Client(r.Primary)
	defer admin.Close()
	must(0, admin.ConfigSet(t.Context(), "notify-keyspace-events", "E$").Err())(t)
	events := admin.PSubscribe(t.Context(), "__keyevent@*__:set")
	defer events.Close()
	must(events.Receive(t.Context()))(t)

	callDone(t, shortGate("--sentinel", fmt.Sprintf("redis://%s/5", r.Sentinels[0]), "--master-name", r.MasterName,
		"--rate", "50", "--rounds", "1", "--out", t.TempDir())...)
	for range 10 {
		if event := must(events.ReceiveMessage(t.Context()))(t); event.Channel != "__keyevent@5__:set" {
			t.Fatalf("got %v, want only keys in database 5", event)
		}
	}
}
