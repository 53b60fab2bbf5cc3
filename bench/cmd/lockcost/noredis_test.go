package main

import (
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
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
		status, stdout, stderr := call(t, append([]string{"run", "--out", t.TempDir(), "--ledger", dsn, "--rate=20",
			"--rounds=1", "--duration=500ms", "--op-timeout=10s"}, paths...)...)
		if status != exitOK && status != exitInconclusive || !strings.Contains(stdout, "row-lock") {
			t.Errorf("%s: exit status %d:\n%s%s", paths[0], status, stdout, stderr)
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
