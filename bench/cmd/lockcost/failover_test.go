package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/env/envtest"
	"lockcost/results/safety"
	"lockcost/workloads"
)

func TestFailover_NameWithItsVariant(t *testing.T) {
	for scenarios, want := range map[string]string{
		"planned-failover,planned-failover:coordinated": "planned-failover planned-failover:coordinated",
		"partition:min-replicas,eviction,partition":     "partition:min-replicas eviction partition",
	} {
		f := failoverFlags{scenarios: scenarios}
		f.plan.Paths = append(f.plan.Paths, must(workloads.Find("setnx"))(t))
		must(0, f.parseSelection())(t)
		var got []string
		for _, s := range f.plan.Scenarios {
			got = append(got, s.Label())
		}
		if strings.Join(got, " ") != want {
			t.Errorf("--scenario %s: got %q, want %s", scenarios, got, want)
		}
	}
}

func TestFailover_SavedResults(t *testing.T) {
	envtest.Linux(t)
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "experiments")
	status, table, stderr := call(t, "failover", "--out", dir, "--quiet", "--trials", "1", "--replicas", "2",
		"--scenario", "paused-holder:between-read-and-write,crash-steady", "--paths", "setnx,idempotent", "--rate", "100")
	if status != exitOK && status != exitInconclusive {
		t.Fatalf("status %d, want 0 or 3: %s", status, stderr)
	}
	record, err := safety.Failovers.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if len(record.Scenarios) != 4 || record.Count() != 4 || record.Interrupted || record.Plan.Env != "process" {
		t.Errorf("%d entries with %d trials, interrupted %v, servers by %s",
			len(record.Scenarios), record.Count(), record.Interrupted, record.Plan.Env)
	}
	conclusive := 0
	for _, s := range record.Scenarios {
		conclusive += checkTrials(t, dir, s)
		if s.Replicas != 2 || s.Timed && s.RatePerS != 100 {
			t.Errorf("%s: got %d replicas and %v jobs/s, want 2 and 100", s.ID(), s.Replicas, s.RatePerS)
		}
	}
	if conclusive == 0 {
		t.Error("every trial is inconclusive")
	}
	checkPlot(t, dir, table, "safety")
	if status, _, stderr := call(t, "failover", "--out", dir); status != exitUsage || !strings.Contains(stderr, dir) {
		t.Errorf("reusing the directory: got status %d and %q, want status 2 and %s", status, stderr, dir)
	}
}

func TestFailover_AddTrials(t *testing.T) {
	envtest.Linux(t)
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "trials")
	var first safety.Trial
	for _, c := range []struct {
		flags  string
		trials int
		err    string
	}{
		{"--trials 1 --scenario eviction --paths setnx", 1, ""},
		{"--trials 1", 1, "--trials must exceed 1"},
		{"--trials 2 --ttl 20s", 1, "--ttl was not set"},
		{"--trials 2 --parallel 1", 2, ""},
	} {
		status, _, stderr := call(t, append([]string{"failover", "--out", dir}, strings.Fields(c.flags)...)...)
		if (status == exitOK) != (c.err == "") || !strings.Contains(stderr, c.err) {
			t.Fatalf("%s: status %d, want error %q: %s", c.flags, status, c.err, stderr)
		}
		record, err := safety.Failovers.Load(dir)
		if err != nil {
			t.Fatal(err)
		}
		if first.StartedAt.IsZero() {
			first = record.Scenarios[0].Runs[0]
		}
		if record.Count() != c.trials || record.Plan.Trials != c.trials || record.Interrupted ||
			!record.Scenarios[0].Runs[0].StartedAt.Equal(first.StartedAt) {
			t.Errorf("%s: got %d of %d trials, interrupted %v; want %d, with the first unchanged",
				c.flags, record.Count(), record.Plan.Trials, record.Interrupted, c.trials)
		}
	}
}

// checkTrials compares the recorded counts with the histories of the conclusive trials, and counts those trials.
func checkTrials(t *testing.T, dir string, s safety.Scenario) (conclusive int) {
	t.Helper()
	for _, trial := range s.Runs {
		if trial.Inconclusive != "" {
			t.Logf("%s %s is inconclusive: %s", s.Label(), s.Path, trial.Inconclusive)
			continue
		}
		conclusive++
		header, ops, err := history.Read(filepath.Join(dir, trial.History))
		if err != nil {
			t.Error(err)
			continue
		}
		if n := history.Duplicates(header.Charges); n != trial.Events[safety.RecordedTwice] {
			t.Errorf("%s %s: %d orders recorded twice in the record, %d by the history",
				s.Label(), s.Path, trial.Events[safety.RecordedTwice], n)
		}
		ops = history.WithoutRetries(ops)
		if granted := history.Count(ops, history.Granted); granted != trial.Granted || granted == 0 {
			t.Errorf("%s %s: %d grants in the record, %d in the history", s.Label(), s.Path, trial.Granted, granted)
		}
		if n := history.Overlaps(ops).DoubleGrants; n != trial.Events[safety.DoubleGrant] {
			t.Errorf("%s %s: %d double grants in the record, %d by the history",
				s.Label(), s.Path, trial.Events[safety.DoubleGrant], n)
		}
	}
	return conclusive
}

// suspended returns a process that SIGSTOP has suspended and whose TMPDIR is temp, or 0.
func suspended(temp string) (pid int) {
	processes, _ := filepath.Glob("/proc/[0-9]*")
	for _, dir := range processes {
		stat, _ := os.ReadFile(dir + "/stat")
		if !bytes.Contains(stat, []byte(") T ")) {
			continue
		}
		if environ, _ := os.ReadFile(dir + "/environ"); bytes.Contains(environ, []byte("TMPDIR="+temp+"\x00")) {
			pid, _ = strconv.Atoi(filepath.Base(dir))
		}
	}
	return pid
}

// A signal in mid-trial leaves no process behind, not even a suspended one, and completed
// trials are saved. The test runs alone, because its search of all processes must be faster than the holder's pause.
func TestFailover_Signals(t *testing.T) {
	envtest.Long(t)
	program := build(t)
	// The first trial to end after 5 s is the first to be saved. Each pauses its holder for 1.3 s, and two run at once, so
	// that is the seventh at the latest. On any machine, some holders are therefore paused after it.
	const trials = 10
	for _, signal := range []os.Signal{os.Interrupt, os.Kill} {
		t.Run(signal.String(), func(t *testing.T) {
			t.Parallel()
			dir, temp := filepath.Join(t.TempDir(), "experiments"), t.TempDir()
			var holder int
			midway := func() bool {
				record, err := safety.Failovers.Load(dir)
				holder = suspended(temp)
				return err == nil && record.Count() > 0 && holder != 0
			}
			c, stderr := startUntil(t, temp, midway, program, "failover", "--out", dir, "--paths", "redlock",
				"--scenario", "paused-holder:before-read", "--untimed", "--trials", strconv.Itoa(trials), "--parallel", "2")
			_ = c.Process.Signal(signal)
			_ = c.Wait()
			envtest.Eventually(t, "the holder exits", func() error { return envtest.CheckExited(holder) })
			record, err := safety.Failovers.Load(dir)
			if err != nil {
				t.Fatal(err)
			}
			if record.Count() == 0 {
				t.Errorf("%v: no trial was saved", signal)
			}
			if signal == os.Kill {
				// The servers die with the driver. The next start removes their directories.
				if left, _ := filepath.Glob(filepath.Join(temp, "*")); len(left) == 0 {
					t.Error("got no temporary directory, want one")
				}
				checkNoProcesses(t, temp)
				return
			}
			if status := c.ProcessState.ExitCode(); status != exitInterrupted || !record.Interrupted {
				t.Errorf("status %d, interrupted %v, want 130 and an interrupted record: %s",
					status, record.Interrupted, stderr.String())
			}
			checkNoLeftovers(t, dir, temp)
			if status, _, stderr := call(t, "failover", "--out", dir, "--quiet"); status != exitOK &&
				status != exitInconclusive {
				t.Fatalf("resumed: got status %d, want 0 or 3: %s", status, stderr)
			}
			if record, err = safety.Failovers.Load(dir); err != nil || record.Interrupted || record.Count() != trials {
				t.Errorf("resumed: %d trials, interrupted %v, %v", record.Count(), record.Interrupted, err)
			}
		})
	}
}
