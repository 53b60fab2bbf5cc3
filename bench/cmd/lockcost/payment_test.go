package main

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/plots/latencytext"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/runstore"
)

// answered runs a command that must end with results. Without a ledger, lockcost starts its own servers.
func answered(t *testing.T, ledger, command string) (stdout string, record *latency.Record) {
	t.Helper()
	dir := t.TempDir()
	args := slices.Insert(strings.Fields(command), 1, "--quiet", "--out", dir, "--arrivals=constant", "--op-timeout=5s")
	if ledger != "" {
		args = append(args, "--redis", processtest.Redis(t), "--ledger", ledger)
	}
	status, stdout, stderr := call(t, args...)
	if status == exitFailed || status == exitUsage {
		t.Fatalf("%s: exit status %d, want results:\n%s", command, status, stderr)
	}
	t.Logf("%s: exit status %d\n%s%s", command, status, stdout, stderr)
	return stdout, must(runstore.Runs.Load(dir))(t)
}

// checkOf returns the verdict on a path's SLO for a span.
func checkOf(t *testing.T, checks []latency.SLOCheck, path string, span latency.SpanName) latency.SLOCheck {
	t.Helper()
	i := slices.IndexFunc(checks, func(c latency.SLOCheck) bool { return c.Path == path && c.SLO.Span == span })
	if i < 0 {
		t.Fatalf("the %s of %s has no verdict: %+v", span, path, checks)
	}
	return checks[i]
}

// checkOnlyJobIsOpen checks that skipping the job of insert-first has left open its SLO for the job, and nothing else.
// Whether the others are met depends on how busy the machine is.
func checkOnlyJobIsOpen(t *testing.T, checks []latency.SLOCheck) {
	t.Helper()
	got, want := checkOf(t, checks, "insert-first", latency.SpanAcquire), checkOf(t, checks, "setnx", latency.SpanAcquire)
	if got.Outcome != want.Outcome || got.ValueNS != want.ValueNS {
		t.Errorf("the acquire of insert-first has %+v, want %+v", got, want)
	}
	job := checkOf(t, checks, "insert-first", latency.SpanJob)
	for _, c := range checks {
		if skipped := c.Doubt == latency.DoubtSkipped || c.Doubt == latency.DoubtNotRun; skipped != (c == job) {
			t.Errorf("got %+v, want only the job of insert-first to be unmeasured", c)
		}
	}
}

func TestPayment_OwnServers(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	envtest.Weekly(t)
	needServers(t)
	stdout, record := answered(t, "",
		"sweep --paths insert-first --rate 3000 --max-rate 3000 --hold 500ms --duration 20ms --slo p50=2s")
	checkOf(t, record.SLOChecks, "insert-first", latency.SpanAcquire)
	if c := record.Capacity[0]; c.CommitsPerS != 3000 || strings.Contains(stdout, "not measured") {
		t.Errorf("got %+v, want the job of insert-first too", c)
	}
}

func TestPayment_TooLongForAStockPostgres(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	server := startPostgres(t)
	// max_connections would need a restart.
	execSQL(t, server, "CREATE USER app CONNECTION LIMIT 100", "GRANT CREATE ON SCHEMA public TO app")
	stdout, record := answered(t, strings.Replace(server, "lockcost@", "app@", 1),
		"run --paths setnx,insert-first --rate 200 --hold 300ms --rounds 6 --duration 350ms --max-connections 80 "+
			"--slo p99=2s --slo job:p99=4s")
	checkOnlyJobIsOpen(t, record.SLOChecks)
	checkSays(t, stdout, `insert-first \(not measured\)`, "holds 60 connections", `needs \d+ and may open \d+`)
}

func TestPayment_TooLongForAStockMariaDB(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	envtest.Weekly(t)
	ledger := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: true}).Ledger
	execSQL(t, ledger, "SET GLOBAL max_connections = 151")
	stdout, record := answered(t, ledger, "sweep --paths setnx,insert-first --rate 200 --max-rate 200 --hold 300ms "+
		"--duration 50ms --slo p50=2s --slo job:p50=4s")
	checkOnlyJobIsOpen(t, record.SLOChecks)
	checkSays(t, stdout, "insert before the payment not measured needs over 60 connections", "max_connections 151",
		"None is known to meet|the insert before the payment (is|are) (not fully measured|inconclusive)")
}

// behindPgBouncer starts a PostgreSQL with a PgBouncer in transaction mode, and returns the data source name of that.
func behindPgBouncer(t *testing.T, setting string) string {
	server := startPostgres(t)
	config := fmt.Sprintf(pgbouncerConfig, portOf(t, server), "pool_mode = transaction\n"+setting)
	return withAddr(t, server, processtest.Serve(t, "pgbouncer", "pgbouncer", config, "server.conf"))
}

func TestPayment_OutgrowsThePoolOfPgBouncer(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	// Two connections carry 10 payments a second. The low rate leaves the other paths room on a busy machine.
	_, record := answered(t, behindPgBouncer(t, "default_pool_size = 2"),
		"run --paths setnx,insert-first,idempotent --rate 40 --hold 200ms --rounds 1 --duration 500ms --op-timeout 1s "+
			"--max-connections 50")
	for _, e := range record.Entries {
		if e.RatePerS != 40 {
			t.Fatalf("%s was measured at %v/s, want 40/s", e.Name(), e.RatePerS)
		}
	}
	for _, c := range analysis.CheckSLOs(record, must(parseSLOs([]string{"job:p50=900ms"}))(t)) {
		if c.Outcome != latency.SLOInconclusive && (c.Outcome == latency.SLOMissed) != (c.Path == "insert-first") {
			t.Errorf("got %+v, want only insert-first to miss the SLO", c)
		}
	}
	problem := analysis.ProblemOf(*latency.Tables(record.Entries)[0].Job.Find("insert-first"), latency.SpanJob)
	switch {
	case problem == nil || !analysis.Saturated(problem.Entry):
		t.Error("insert-first has kept up")
	case problem.Bottleneck == latency.BottleneckLedger: // on a busy machine, it may be the noise
		checkSays(t, latencytext.Problems(record), "insert-first is overloaded.*holds 8 connections")
	}
}

func TestPayment_OutgrowsALimitThatCannotBeRead(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	stdout, record := answered(t, behindPgBouncer(t, "max_client_conn = 145"),
		"run --paths setnx,insert-first --rate 150 --hold 700ms --rounds 1 --duration 100ms")
	checkGranted(t, record.Entries)
	checkSays(t, stdout, "job of insert-first was not measured", "served only")
}

// The proxy has room for the payments of either driver, but not of both.
func TestPayment_DriversSkipAJobTogether(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	dir := t.TempDir()
	_, stderr := runTwoDrivers(t, "--redis", processtest.Redis(t), "--ledger", behindPgBouncer(t, "max_client_conn = 90"),
		"--paths=setnx,insert-first", "--rate=100", "--hold=600ms", "--warmup=1s", "--rounds=1", "--duration=200ms",
		"--op-timeout=5s", "--quiet", "--out", dir)
	record, err := runstore.Runs.Load(dir)
	if err != nil || len(record.SkippedJobs) != 1 {
		t.Fatalf("got %v, want a merged run that has skipped one job:\n%s", err, stderr)
	}
	checkGranted(t, record.Entries)
}

// No other path has the lock of row-lock, so nothing is known about it.
func TestPayment_DriversSkipAWholePath(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	envtest.Weekly(t)
	statuses, stderr := runTwoDrivers(t, "--redis", processtest.Redis(t), "--ledger", startPostgres(t),
		"--paths=setnx,row-lock", "--rate=200", "--hold=1s", "--max-connections=240", "--warmup=1s", "--rounds=1",
		"--duration=200ms", "--op-timeout=5s", "--quiet", "--out", t.TempDir())
	if !slices.Contains(statuses, exitInconclusive) {
		t.Errorf("the drivers ended with %v, want 3 from the one that merges", statuses)
	}
	checkSays(t, stderr, "job of row-lock was not measured")
}

func TestPayment_ServerEndsTheTransaction(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	ledger := startPostgres(t)
	execSQL(t, ledger, "ALTER ROLE lockcost SET idle_in_transaction_session_timeout = '200ms'")
	const load = " --rate 40 --hold 400ms --max-connections 50"
	stdout, record := answered(t, ledger, "run --paths setnx,insert-first --rounds 1 --duration 500ms"+load)
	checks := analysis.CheckSLOs(record, must(parseSLOs([]string{"p50=2s"}))(t))
	if c := checkOf(t, checks, "insert-first", latency.SpanAcquire); c.Outcome != latency.SLOMissed {
		t.Errorf("got %+v, want a miss although the acquire is fast", c)
	}
	checkSays(t, stdout, `\d+ ledger-transaction-lost`, "idle_in_transaction_session_timeout")
	for _, e := range latency.Tables(record.Entries)[0].Job.Subjects() {
		if failed := analysis.FailedRatio(*e, latency.SpanJob); (failed > 0.5) != (e.Name() == "insert-first") {
			t.Errorf("%s: %.2f of the jobs have failed, want those of insert-first only", e.Name(), failed)
		}
	}
	if strings.Contains(stdout, "ledger round trips") {
		t.Error("the new connections are counted as round trips of the job")
	}

	stdout, record = answered(t, ledger, "sweep --paths insert-first --max-rate 40 --duration 50ms --slo p50=2s"+load)
	checkSays(t, stdout, `% fail, missed`, `\d+ ledger-transaction-lost`)
	if step := record.Capacity[0].Job.At(40); step.Outcome != latency.SLOMissed {
		t.Errorf("got %+v, want a miss although the acquire is fast", step)
	}
}
