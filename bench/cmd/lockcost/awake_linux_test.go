//go:build !portable

package main

import (
	"errors"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"lockcost/bench/load"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// idleLoops returns the idle loops that a process has started.
func idleLoops(t *testing.T, parent int) (loops []procfs.Proc) {
	for _, p := range must(procfs.AllProcs())(t) {
		stat, _ := p.Stat()
		if line, _ := p.CmdLine(); stat.PPID == parent && slices.Equal(line, []string{"lockcost idle loop"}) {
			loops = append(loops, p)
		}
	}
	return loops
}

// runnable reports whether a thread of a process is running, or waiting for a CPU.
func runnable(t *testing.T, p procfs.Proc) bool {
	return slices.ContainsFunc(must(procfs.AllThreads(p.PID))(t), func(thread procfs.Proc) bool {
		return must(thread.Stat())(t).State == "R"
	})
}

// startOnTwoCPUs starts a command that pins itself, and returns its record once that has been saved.
func startOnTwoCPUs(t *testing.T, variable, args string) (*exec.Cmd, *latency.Record) {
	cpus := must(placement.Allowed())(t)
	if len(cpus) < 2 {
		envtest.Missing(t, "this test needs two CPUs")
	}
	dir, temp := filepath.Join(t.TempDir(), "run"), t.TempDir()
	command := slices.Concat(
		[]string{"env", "-u", placement.PinEnv, "-u", load.PollEnv}, strings.Fields(variable),
		[]string{"taskset", "-c", placement.Format(cpus[:2]), build(t)}, strings.Fields(args),
		[]string{"--out", dir, "--paths=setnx", "--ledger-engine=none", "--rounds=100"})
	saved := func() bool { _, err := runstore.Runs.Load(dir); return err == nil }
	c, _ := startUntil(t, temp, saved, command...)
	t.Cleanup(func() {
		_, _ = c.Process.Kill(), c.Wait()
		checkNoProcesses(t, temp)
	})
	return c, must(runstore.Runs.Load(dir))(t)
}

func TestRun_KeepsTheServersCPUAwake(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		c, record := startOnTwoCPUs(t, "", "run")
		if !record.Driver.Spins {
			times.Errorf("the calibration has chosen a driver that sleeps")
			return
		}
		place, loops := record.Environment.Placement, idleLoops(t, c.Process.Pid)
		if !place.KeptAwake || len(loops) != 1 {
			t.Fatalf("got %d loops and %+v, want one that is in the record", len(loops), place)
		}
		for _, thread := range must(procfs.AllThreads(loops[0].PID))(t) {
			policy, cpus := must(thread.Stat())(t).Policy, must(placement.Affinity(thread.PID))(t)
			if policy != unix.SCHED_IDLE || !slices.Equal(cpus, place.ServerCPUs) {
				t.Errorf("a thread has policy %d on CPUs %v, want SCHED_IDLE on %v", policy, cpus, place.ServerCPUs)
			}
		}
		// A CPU halts only if no thread is runnable. The loop's CPU time would not show that, because it yields even to
		// other loops of its own priority.
		for range 100 {
			time.Sleep(10 * time.Millisecond)
			if !runnable(t, loops[0]) {
				times.Errorf("all threads of the loop are asleep")
				break
			}
		}
		_ = c.Process.Kill()
		envtest.Eventually(t, "the loop ends with its run", func() error {
			if stat, err := loops[0].Stat(); err == nil && stat.State != "Z" {
				return errors.New("it is still running")
			}
			return nil
		})
	})
}

// The terminal sends the signals of Ctrl-Z, fg and Ctrl-C to the run's process group.
func TestRun_IdleLoopFollowsTheTerminal(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		c, record := startOnTwoCPUs(t, "--default-signal=INT,TSTP", "run")
		if !record.Driver.Spins {
			times.Errorf("the calibration has chosen a driver that sleeps")
			return
		}
		loops := idleLoops(t, c.Process.Pid)
		if len(loops) != 1 {
			t.Fatalf("got %d loops, want one", len(loops))
		}
		signal := func(pid int, s unix.Signal, wantRunnable bool) {
			_ = unix.Kill(pid, s)
			envtest.Eventually(t, "the loop follows "+unix.SignalName(s), func() error {
				if runnable(t, loops[0]) != wantRunnable {
					return errors.New("its state is unchanged")
				}
				return nil
			})
		}
		signal(-c.Process.Pid, unix.SIGTSTP, false)
		signal(-c.Process.Pid, unix.SIGCONT, true)

		// A stopped loop stands for one that gets no CPU time. To wait for it would take the five seconds that other workers
		// get for their exit.
		signal(loops[0].PID, unix.SIGSTOP, false)
		_ = unix.Kill(-c.Process.Pid, unix.SIGINT)
		interrupted := time.Now()
		if _ = c.Wait(); time.Since(interrupted) >= 5*time.Second {
			times.Errorf("the run ended %v after Ctrl-C, so it has waited for the loop", time.Since(interrupted))
		}
	})
}

func TestRun_LetsTheServersCPUHalt(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	for _, c := range []struct{ name, variable, args string }{
		{"without polling", load.PollEnv + "=off", "run"},
		{"without pinning", placement.PinEnv + "=off", "run"},
		{"in a sweep", "", "sweep --rate=1000 --slo=p99=10ms"},
	} {
		t.Run(c.name, func(t *testing.T) {
			envtest.Weekly(t, "without_pinning", "in_a_sweep")
			command, record := startOnTwoCPUs(t, c.variable, c.args)
			if loops := idleLoops(t, command.Process.Pid); loops != nil || record.Environment.Placement.KeptAwake {
				t.Errorf("got %d loops and %+v, want none", len(loops), record.Environment.Placement)
			}
		})
	}
}
