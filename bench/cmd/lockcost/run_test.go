package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/poll"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/workloads"
)

// needServers skips the test if the servers cannot be had, or fails it in CI.
func needServers(t *testing.T) {
	t.Helper()
	processtest.Program(t, programs.RedisServer)
	processtest.Program(t, programs.MySQLServer)
}

func TestRun_SavedResults(t *testing.T) {
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "run")
	table, _ := callDone(t, "run", "--out", dir, "--rate", "100", "--op-timeout", "5s", "--rounds", "2",
		"--duration", "500ms", "--warmup", "100ms", "--arrivals", "constant", "--quiet")
	record := must(runstore.Runs.Load(dir))(t)
	if len(record.Entries) != 8 || record.Interrupted {
		t.Errorf("got %d paths, interrupted %v; want 8, false", len(record.Entries), record.Interrupted)
	}
	if record.Anomalies != nil {
		t.Errorf("got anomalies %v, want none", record.Anomalies)
	}
	for _, e := range record.Entries {
		checkPath(t, dir, e)
	}
	checkPlot(t, dir, table, "cost", "percentiles")
}

// checkPlot checks that plot reproduces the summary and draws the named figures.
func checkPlot(t *testing.T, dir, table string, figures ...string) {
	t.Helper()
	for line := range strings.Lines(table) {
		if len([]rune(strings.TrimRight(line, "\n"))) > 100 {
			t.Errorf("the table is wider than 100 columns: %q", line)
		}
	}
	status, again, stderr := call(t, "plot", dir, "--out", filepath.Join(dir, "figures"))
	if status != exitOK || again != table {
		t.Errorf("plot: status %d: %s\nsummary (-want +got):\n%s", status, stderr, cmp.Diff(table, again))
	}
	for _, figure := range figures {
		for _, kind := range []string{".png", ".svg"} {
			if _, err := os.Stat(filepath.Join(dir, "figures", figure+kind)); err != nil {
				t.Error(err)
			}
		}
	}
}

// matchesGrants reports whether n is the number of grants, less those excluded after
// driver stalls.
func matchesGrants(r latency.Round, n int64) bool {
	return n <= r.Granted && n >= r.Granted-r.Driver.Excluded
}

func checkPath(t *testing.T, dir string, e latency.Entry) {
	t.Helper()
	if len(e.Rounds) != 2 {
		t.Errorf("%s: %d runs, want 2", e.Label(), len(e.Rounds))
	}
	intervals, err := hlog.Read(e, dir)
	if err != nil {
		t.Error(err)
	}
	for _, r := range e.Rounds {
		var errors int64
		for _, n := range r.Errors {
			errors += n
		}
		if r.Offered != 50 || r.Offered != r.Completed+r.Expired || r.Completed != r.Granted+r.Held+r.Unreplicated+errors {
			t.Errorf("%s: the outcomes do not add up to 50: %+v", e.Label(), r)
		}
		if r.Granted < 45 {
			t.Errorf("%s: only %d of 50 granted: %v", e.Label(), r.Granted, r.Errors)
		}
		if !matchesGrants(r, r.Spans[latency.SpanEffect].Count) {
			t.Errorf("%s: %d effects of %d grants", e.Label(), r.Spans[latency.SpanEffect].Count, r.Granted)
		}
		logged := hlog.Pool(intervals, func(i hlog.Interval) bool { return i.Round == r.Number && i.Span == latency.SpanJob })
		if !matchesGrants(r, logged.Count()) {
			t.Errorf("%s: the interval log has %d operations of %d", e.Label(), logged.Count(), r.Granted)
		}
		if r.AuditFailure != "" {
			t.Errorf("%s: got audit failure %q, want none", e.Label(), r.AuditFailure)
		}
	}
}

// The leases end long before the jobs do, so two jobs read the same balance. A version stops
// the second.
func TestRun_WrongDataComesFirst(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	needServers(t)
	// The job that run tries first skips the payment, so it has the whole lease even on a busy machine.
	status, stdout, stderr := call(t, "run", "--out", filepath.Join(t.TempDir(), "run"),
		"--paths", "setnx,setnx:guard=version", "--keys", "4", "--ttl", "1s", "--hold", "2s", "--rate", "20",
		"--rounds", "1", "--warmup", "2s", "--duration", "2s", "--op-timeout", "5s", "--quiet")
	first := regexp.MustCompile(`^WRONG DATA: \d+ updates? of an account lost \(setnx\)`)
	if status != exitViolation || !first.MatchString(stdout) {
		t.Errorf("got status %d and\n%s%s\nwant status 4 and a first line that matches %q", status, stdout, stderr, first)
	}
}

func TestRun_JSON(t *testing.T) {
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "run")
	stdout, stderr := callDone(t, "run", "--out", dir, "--format", "json", "--paths", "setnx,fencing",
		"--ledger-engine", "none",
		"--rate", "100", "--rounds", "1", "--duration", "500ms", "--warmup", "0s", "--nodes", "sentinel=0", "--replicas",
		"0", "--quiet")
	var printed latency.Record
	if err := json.Unmarshal([]byte(stdout), &printed); err != nil {
		t.Fatal(err)
	}
	if printed.Schema != latency.Schema || printed.Plan.Effect != latency.EffectNone || len(printed.Entries) != 3 {
		t.Fatalf("got schema %s, effect %s, %d paths; want %s, %s, 3",
			printed.Schema, printed.Plan.Effect, len(printed.Entries), latency.Schema, latency.EffectNone)
	}
	for _, r := range printed.Entries[2].Rounds {
		if _, there := r.Spans[latency.SpanEffect]; there || r.Granted == 0 {
			t.Errorf("fencing without a ledger: %d locks, an effect span: %v", r.Granted, there)
		}
	}
	if !strings.Contains(stderr, "without the ledger's guard: fencing") {
		t.Errorf("got %q, want a warning about the missing guard", stderr)
	}
}

func TestRun_ExternalServersUnchanged(t *testing.T) {
	t.Parallel()
	d := deploy(t, env.Spec{})
	d.testComplete(t, strings.Join(workloads.Remedies(0), ","))
}

func TestRun_MissingReplica(t *testing.T) {
	stack := processtest.Start(t, env.Spec{})
	t.Chdir(t.TempDir())
	status, _, stderr := call(t, "run", "--redis", stack.Redis.Primary, "--paths", "setnx-wait", "--quiet")
	want := "lockcost: too few replicas are online: setnx-wait needs 1, and " + stack.Redis.Primary +
		" has 0; start more\n"
	if status != exitFailed || stderr != want {
		t.Errorf("got status %d and %q, want status 1 and %q", status, stderr, want)
	}
}

// build returns the path of the command, for tests that send it signals.
func build(t *testing.T) string {
	t.Helper()
	needServers(t)
	return must(exec.LookPath("lockcost"))(t)
}

// start starts a run and returns once it has saved n rounds of any path.
func start(t *testing.T, program, dir, temp string, n int) (*exec.Cmd, *bytes.Buffer) {
	t.Helper()
	return startUntil(t, temp, func() bool { return savedRuns(dir) >= n },
		program, "run", "--out", dir, "--rounds", "12", "--rate", "100", "--duration", "500ms", "--warmup", "0s",
		"--paths", "setnx")
}

// startUntil starts a command and waits until ready reports true.
func startUntil(t *testing.T, temp string, ready func() bool, command ...string) (*exec.Cmd, *bytes.Buffer) {
	t.Helper()
	// The ledger runs as another user, who needs access.
	if err := os.Chmod(filepath.Dir(temp), 0o755); err != nil {
		t.Fatal(err)
	}
	c := exec.Command(command[0], command[1:]...)
	// Latencies are not checked, so the driver needs no dedicated CPU.
	c.Env = append(os.Environ(), "TMPDIR="+temp, placement.PinEnv+"=off", load.PollEnv+"=off")
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	var stderr bytes.Buffer
	c.Stderr = &stderr
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Process.Kill() })
	if err := poll.Until(t.Context(), 3*time.Minute, func() error {
		if !ready() {
			return errors.New("the command is not ready")
		}
		return nil
	}); err != nil {
		_ = c.Process.Kill()
		_ = c.Wait()
		t.Fatalf("%v: %s", err, stderr.String())
	}
	return c, &stderr
}

func savedRuns(dir string) int {
	record, err := runstore.Runs.Load(dir)
	if err != nil {
		return 0
	}
	return record.Count()
}

func TestRun_Resume(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	program, dir, temp := build(t), filepath.Join(t.TempDir(), "run"), t.TempDir()
	c, stderr := start(t, program, dir, temp, 4)
	_ = c.Process.Signal(os.Interrupt)
	_ = c.Wait()
	if status := c.ProcessState.ExitCode(); status != exitInterrupted {
		t.Errorf("status %d, want 130: %s", status, stderr.String())
	}
	record := must(runstore.Runs.Load(dir))(t)
	if !record.Interrupted || savedRuns(dir) < 4 {
		t.Errorf("got interrupted %v, %d runs saved; want true, at least 4", record.Interrupted, savedRuns(dir))
	}
	checkNoLeftovers(t, dir, temp)
	runs, before := savedRuns(dir), record.Entries[0].Rounds[0]
	wantUsageError(t, "cannot resume: --rounds was 12, now 5", "run", "--out", dir, "--rounds", "5")
	failing := exec.Command(program, "run", "--out", dir, "--quiet")
	failing.Env = append(os.Environ(), "TMPDIR="+filepath.Join(dir, "nowhere"))
	if out, _ := failing.CombinedOutput(); failing.ProcessState.ExitCode() != exitFailed || savedRuns(dir) != runs {
		t.Errorf("without servers: %v, and %d of %d runs are saved: %s", failing.ProcessState, savedRuns(dir), runs, out)
	}
	callDone(t, "run", "--out", dir, "--quiet")
	record = must(runstore.Runs.Load(dir))(t)
	for _, e := range record.Entries {
		if len(e.Rounds) < record.Plan.Rounds {
			t.Errorf("resumed: %s has %d of %d runs", e.Label(), len(e.Rounds), record.Plan.Rounds)
		}
	}
	if record.Interrupted || record.Entries[0].Rounds[0].StartedAt != before.StartedAt {
		t.Errorf("resumed: interrupted %v, and the first run began at %v",
			record.Interrupted, record.Entries[0].Rounds[0].StartedAt)
	}
}

// checkNoLeftovers fails the test if servers or temporary files remain.
func checkNoLeftovers(t *testing.T, dir, temp string) {
	t.Helper()
	for _, place := range []string{filepath.Join(temp, "*"), filepath.Join(dir, "*.tmp")} {
		if left, _ := filepath.Glob(place); len(left) > 0 {
			t.Errorf("left behind: %v", left)
		}
	}
	checkNoProcesses(t, temp)
}

// checkNoProcesses waits until all processes started in temp have exited.
func checkNoProcesses(t *testing.T, temp string) {
	t.Helper()
	envtest.Eventually(t, "all processes exit", func() error {
		if running := runningFrom(temp); running != nil {
			return fmt.Errorf("still running: %v", running)
		}
		return nil
	})
}

// runningFrom lists the processes that have dir in their command line or, because Redis
// overwrites that, as their working directory.
func runningFrom(dir string) (running []string) {
	lines, _ := filepath.Glob("/proc/[0-9]*/cmdline")
	for _, path := range lines {
		text, err := os.ReadFile(path)
		cwd, _ := os.Readlink(filepath.Join(filepath.Dir(path), "cwd"))
		if err == nil && (bytes.Contains(text, []byte(dir)) || strings.HasPrefix(cwd, dir+"/")) {
			running = append(running, path)
		}
	}
	return running
}
