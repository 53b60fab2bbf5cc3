package main

import (
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency/runstore"
	"lockcost/workloads"
	"lockcost/workloads/lock/postgres"
)

func TestRun_NeedsNoRedisForLocksElsewhere(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	spec := env.Spec{NoRedis: true, Ledger: true, LedgerService: postgres.Servers, RelaxedLedger: true}
	dsn := processtest.Start(t, spec).Ledger
	for _, paths := range [][]string{
		{"--paths=row-lock,optimistic", "--keys=1"},
		{"--paths=postgres-advisory,row-lock", "--postgres", dsn},
	} {
		dir := t.TempDir()
		status, stdout, stderr := call(t, append([]string{"run", "--out", dir, "--ledger", dsn, "--rate=20",
			"--rounds=1", "--duration=500ms", "--op-timeout=10s"}, paths...)...)
		if status != exitOK && status != exitInconclusive || !strings.Contains(stdout, "row-lock") {
			t.Fatalf("%s: exit status %d:\n%s%s", paths[0], status, stdout, stderr)
		}
		// So few samples are always inconclusive, and so the status cannot tell whether the jobs have worked.
		for _, e := range must(runstore.Runs.Load(dir))(t).Entries {
			for _, round := range e.Rounds {
				if round.Granted == 0 && round.Offered > 0 || len(round.Errors) > 0 {
					t.Errorf("%s: got %d grants and the errors %v, want only grants", e.Label(), round.Granted, round.Errors)
				}
			}
		}
	}
	_, stdout, stderr := call(t, "clean", "--ledger", dsn)
	checkSays(t, stdout+stderr, "No lockcost tables")
}

func TestClean_WithoutRedis(t *testing.T) {
	t.Parallel()
	dsn := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: true}).Ledger
	killed := workloads.NewNamespace(&env.Stack{Ledger: dsn}, "", nil)
	must(0, killed.CreateTables(t.Context(), false))(t)
	must(0, killed.Tables.Close())(t)
	for _, step := range []struct{ argument, want string }{
		{"--quiet", "lockcost clean " + killed.ID}, {killed.ID, "removed"}, {"--quiet", "No lockcost tables"},
	} {
		_, stdout, stderr := call(t, "clean", "--ledger", dsn, step.argument)
		checkSays(t, stdout+stderr, step.want)
	}
}
