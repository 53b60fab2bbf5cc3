package main

import (
	"encoding/json"
	"strings"
	"testing"

	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency"
)

// worstOutcome runs a command, and returns its worst verdict on an SLO.
func worstOutcome(t *testing.T, args ...string) (status int, worst latency.SLOOutcome, record latency.Record) {
	t.Helper()
	status, stdout, stderr := call(t, append(args, "--format", "json", "--quiet", "--out", t.TempDir())...)
	if err := json.Unmarshal([]byte(stdout), &record); err != nil {
		t.Fatalf("got status %d and %v\n%s", status, err, stderr)
	}
	for _, check := range record.SLOChecks {
		if check.Outcome.Worse(worst) {
			worst = check.Outcome
		}
	}
	return status, worst, record
}

// A pipelined WAIT takes one round trip to a fast replica, and about two to a slow one. The SLO lies between them.
func TestRunAndSweep_SameVerdictOnWait(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Linux(t)
	needServers(t)
	const service = "paths: setnx-wait\nrate: 500\nreplica-rtt: 20ms\nslo: p50=28ms\nwait-timeout: 60ms\n"
	for name, c := range map[string]struct {
		version    processtest.Version
		file       string
		fast, slow bool
	}{
		"both states":    {processtest.NewestRedis(), "", true, true},
		"a chosen one":   {processtest.NewestRedis(), "replica-nagle: no", true, false},
		"that of Valkey": {processtest.NewestValkey(), "", false, true},
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Weekly(t, "chosen", "Valkey")
			flags := append(strings.Fields("--ledger-engine none --nodes sentinel=0 --rounds 6 --duration 250ms"),
				"--redis-server", c.version.Program(t), "--config", configFile(t, service+c.file))
			want, wantStatus := latency.SLOMet, exitOK
			if c.slow {
				want, wantStatus = latency.SLOMissed, exitViolation
			}
			for _, command := range [][]string{{"run"}, {"sweep", "--max-rate", "500"}} {
				envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
					status, got, record := worstOutcome(t, append(command, flags...)...)
					if got != want || status != wantStatus {
						times.Errorf("%s: got status %d and %+v, want the SLO %s", command[0], status, record.SLOChecks, want)
					}
					var fast, slow bool
					for _, e := range record.Entries {
						fast, slow = fast || !e.ReplicaNagle, slow || e.ReplicaNagle
					}
					if fast != c.fast || slow && !c.slow {
						t.Errorf("%s: measured a fast replica = %t, and a slow one = %t", command[0], fast, slow)
					}
				})
			}
		})
	}
}
