package main

import (
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/store"
)

// firstRun returns the first run saved in dir so far, or the zero Run.
func firstRun(dir string) results.Run {
	record, err := store.Runs.Load(dir)
	if err != nil {
		return results.Run{}
	}
	for _, p := range record.Paths {
		if len(p.Runs) > 0 {
			return p.Runs[0]
		}
	}
	return results.Run{}
}

// A partial round survives both SIGKILL and SIGINT.
func TestRun_SignalMidRound(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	program := build(t)
	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGINT} {
		t.Run(signal.String(), func(t *testing.T) {
			dir, temp := filepath.Join(t.TempDir(), "run"), t.TempDir()
			const enough = 100 // operations, of 3000
			c, stderr := startUntil(t, temp, func() bool { return firstRun(dir).Offered >= enough },
				program, "run", "--out", dir, "--paths", "setnx", "--ledger-engine=none", "--replicas=0", "--nodes=sentinel=0",
				"--rounds", "1", "--rate", "50", "--duration", "1m", "--warmup", "0s")
			during := firstRun(dir)
			_ = c.Process.Signal(signal)
			_ = c.Wait()

			after := firstRun(dir)
			if after.Offered < during.Offered || after.Granted == 0 || !after.Interrupted {
				t.Errorf("want an interrupted run of at least %d operations, got %+v", during.Offered, after)
			}
			// On a busy machine the driver stalls, and the jobs that it then starts late are recorded apart.
			jobs, intended := after.Spans[results.SpanJob].Count, after.Spans[results.SpanJobIntended].Count
			if jobs == 0 || jobs+after.Driver.Excluded != after.Granted || intended != after.Granted {
				t.Errorf("got %d jobs, %d excluded ones and %d latencies from the intended start; want all %d grants recorded",
					jobs, after.Driver.Excluded, intended, after.Granted)
			}
			killed := strings.Contains(strings.Join(after.Warnings, ""), "unfinished")
			if killed != (signal == syscall.SIGKILL) {
				t.Errorf("warnings: %v; want one about an unfinished run only after SIGKILL", after.Warnings)
			}
			if status, _, text := call(t, "plot", dir, "--out", filepath.Join(t.TempDir(), "figures")); status != exitOK {
				t.Errorf("plot: got status %d, want 0: %s", status, text)
			}
			if signal == syscall.SIGINT && c.ProcessState.ExitCode() != exitInterrupted {
				t.Errorf("status %d, want 130: %s", c.ProcessState.ExitCode(), stderr)
			}
			if signal == syscall.SIGKILL { // the next start removes what is left
				c, _ = start(t, program, filepath.Join(t.TempDir(), "next"), temp, 1)
				_ = c.Process.Signal(syscall.SIGINT)
				_ = c.Wait()
			}
			checkNoLeftovers(t, "", temp)
		})
	}
}
