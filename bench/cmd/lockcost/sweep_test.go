package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/store"
)

// smallSweep returns the arguments of a minimal sweep.
func smallSweep(dir string, more ...string) []string {
	return append([]string{"sweep", "--out", dir, "--ledger-engine", "none", "--start-rate", "200", "--max-rate", "400",
		"--duration", "500ms", "--warmup", "100ms", "--slo", "p50=500ms"}, more...)
}

func TestSweep_SavedResults(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "sweep")
	table, _ := callDone(t, smallSweep(dir, "--paths", "setnx,setnx-wait", "--quiet")...)
	record := must(store.Sweeps.Load(dir))(t)
	if record.Interrupted || len(record.Limits) != 2 || record.Search.SLOs[0].String() != "p50=500ms" {
		t.Errorf("got %d limits, interrupted %v, SLOs %v; want 2, false, p50=500ms first",
			len(record.Limits), record.Interrupted, record.Search.SLOs)
	}
	for _, a := range record.Limits {
		if !a.Confirmed {
			t.Errorf("%s: %+v; want a confirmed limit", a.Label(), a)
		}
	}
	checkPlot(t, dir, table, "knee")
	wantUsageError(t, "is already finished", smallSweep(dir)...)
	wantUsageError(t, "already holds a sweep", "run", "--out", dir)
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
				record, err := store.Sweeps.Load(dir)
				if err != nil {
					return 0
				}
				n := 0
				for _, p := range record.Points {
					n += len(p.Runs)
				}
				return n
			}
			command := append([]string{program}, smallSweep(dir, "--paths", "setnx", "--rounds", "6")...)
			c, stderr := startUntil(t, temp, func() bool { return known() >= 3 }, command...)
			wantUsageError(t, "is locked by another lockcost", smallSweep(dir)...)
			_ = c.Process.Signal(signal)
			_ = c.Wait()
			before := must(store.Sweeps.Load(dir))(t)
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
			callDone(t, "sweep", "--out", dir, "--quiet")
			after := must(store.Sweeps.Load(dir))(t)
			if after.Interrupted || !after.Limits[0].Confirmed {
				t.Errorf("after resuming: got interrupted %v, %+v; want false and a confirmed limit",
					after.Interrupted, after.Limits[0])
			}
			for _, p := range before.Points {
				kept := func(q results.Point) bool {
					return q.Conditions == p.Conditions && len(q.Runs) >= len(p.Runs) &&
						q.Probes[0].StartedAt.Equal(p.Probes[0].StartedAt)
				}
				if !slices.ContainsFunc(after.Points, kept) {
					t.Errorf("%s at %v/s was lost", p.Label(), p.RatePerS)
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
