package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// smallSweep returns the arguments of a minimal sweep.
func smallSweep(dir string, more ...string) []string {
	return append([]string{"sweep", "--out", dir, "--ledger-engine", "none", "--rate", "200", "--max-rate", "400",
		"--duration", "200ms", "--warmup", "100ms", "--slo", "p50=500ms"}, more...)
}

func TestSweep_SavedResults(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "sweep")
	table, _ := callDone(t, smallSweep(dir, "--paths", "setnx,setnx-wait", "--quiet")...)
	record := must(runstore.Runs.Load(dir))(t)
	if record.Interrupted || len(record.Capacity) != 2 || len(record.SLOChecks) != 2 {
		t.Errorf("got %d paths, %d verdicts and interrupted %v; want 2, 2 and false",
			len(record.Capacity), len(record.SLOChecks), record.Interrupted)
	}
	for _, c := range record.Capacity {
		if c.Lock.At(400).RatePerS == 0 {
			t.Errorf("%s: got %+v, want a ladder up to --max-rate or to a limit", c.Name, c.Lock)
		}
	}
	checkPlot(t, dir, table, "rate", "lag")
	wantUsageError(t, "is already finished", smallSweep(dir)...)

	page := t.TempDir()
	call(t, "plot", referenceDir+"review", "--sweep", dir, "--out", page)
	checkSays(t, string(must(os.ReadFile(filepath.Join(page, "review.md")))(t)), "P50 at 200/s")
}

func TestSweep_HighestRateOnTheUsersServers(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	envtest.Weekly(t)
	for flags, highest := range map[string]float64{"--rate=100,50": 200, "--rate=100 --max-rate=300": 300} {
		s, dir := processtest.Start(t, env.Spec{Ledger: true, RelaxedLedger: true}), t.TempDir()
		stdout, _ := callDone(t, append(strings.Fields("sweep --quiet --paths=setnx --duration=100ms --warmup=100ms "+
			"--slo=p50=900ms "+flags), "--redis", s.Redis.Primary, "--ledger", s.Ledger, "--out", dir)...)
		record := must(runstore.Runs.Load(dir))(t)
		if got := record.Plan.Sweep.MaxRatePerS; got != highest {
			t.Errorf("%s: the sweep may go to %v/s, want %v/s", flags, got, highest)
		}
		for _, e := range record.Entries {
			if e.RatePerS > highest {
				t.Errorf("%s: the %s was measured at %v/s, want at most %v/s", flags, e.Series, e.RatePerS, highest)
			}
		}
		if lock := record.Capacity[0].Lock; lock.At(highest).Outcome == latency.SLOMet { // unless the machine gave out
			checkSays(t, stdout, fmt.Sprintf("at least %v/s .* above %[1]v/s not tested; a higher --max-rate", highest))
		}
	}
}

// A sweep resumes from its directory alone, after SIGINT and after SIGKILL.
func TestSweep_Resume(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	program := build(t)
	for _, signal := range []os.Signal{os.Interrupt, os.Kill} {
		t.Run(signal.String(), func(t *testing.T) {
			envtest.Weekly(t, "killed")
			t.Parallel()
			dir, temp := filepath.Join(t.TempDir(), "sweep"), t.TempDir()
			known := func() int {
				record, err := runstore.Runs.Load(dir)
				if err != nil {
					return 0
				}
				return record.Count()
			}
			command := append([]string{program}, smallSweep(dir, "--paths", "setnx", "--rounds", "6")...)
			c, stderr := startUntil(t, temp, func() bool { return known() >= 3 }, command...)
			wantUsageError(t, "is locked by another lockcost", smallSweep(dir)...)
			_ = c.Process.Signal(signal)
			_ = c.Wait()
			before := must(runstore.Runs.Load(dir))(t)
			if signal == os.Interrupt {
				if status := c.ProcessState.ExitCode(); status != exitInterrupted ||
					!strings.Contains(stderr.String(), "resume with") {
					t.Errorf("status %d, want 130 and how to resume: %s", status, stderr.String())
				}
				checkNoLeftovers(t, "", temp)
			}
			if !before.Interrupted {
				t.Error("Interrupted = false, want true")
			}
			wantUsageError(t, "--rounds was 6, now 5", smallSweep(dir, "--paths", "setnx", "--rounds", "5")...)
			wantUsageError(t, "holds an unfinished sweep", "run", "--out", dir)
			callDone(t, "sweep", "--out", dir, "--quiet")
			after := must(runstore.Runs.Load(dir))(t)
			if ladder := after.Capacity[0].Lock; after.Interrupted || ladder.At(400).RatePerS == 0 {
				t.Errorf("after resuming: got interrupted %v, %+v; want false and a whole ladder", after.Interrupted, ladder)
			}
			for i, e := range before.Entries {
				if len(e.Rounds) > 0 && !after.Entries[i].Rounds[0].StartedAt.Equal(e.Rounds[0].StartedAt) {
					t.Errorf("%s at %v/s was lost", e.Label(), e.RatePerS)
				}
			}
		})
	}
}

// interruptingWriter acts like Ctrl-C in a pager: it interrupts the command and fails the
// write.
type interruptingWriter struct{ interrupt func() }

func (l interruptingWriter) Write([]byte) (int, error) {
	l.interrupt()
	return 0, io.ErrClosedPipe
}

func TestSweep_ClosedStdout(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	envtest.Weekly(t)
	needServers(t)
	ctx, interrupt := context.WithCancel(t.Context())
	var stderr bytes.Buffer
	dir := filepath.Join(t.TempDir(), "sweep")
	status := run(ctx, smallSweep(dir, "--paths", "setnx", "--quiet"), interruptingWriter{interrupt}, &stderr)
	want := "Results saved to DIR. Plot them with: lockcost plot DIR\n" +
		"lockcost: " + io.ErrClosedPipe.Error() + "; interrupted\n" // the sweep had finished, so there is nothing to resume
	got := strings.NewReplacer(dir, "DIR", os.Args[0], "lockcost").Replace(stderr.String())
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("stderr (-want +got):\n%s", diff)
	}
	if status != exitInterrupted {
		t.Errorf("status = %d, want %d", status, exitInterrupted)
	}
}
