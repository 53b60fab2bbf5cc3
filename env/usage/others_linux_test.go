//go:build !portable

package usage

import (
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"lockcost/env/envtest"
	"lockcost/env/placement"
)

func TestOthers_Poll(t *testing.T) {
	envtest.Idle(t)
	cpus, _ := placement.Allowed()
	const loop = `i=0; while [ $i -lt 200000 ]; do i=$((i+1)); done`
	for name, c := range map[string]struct {
		script string
		ours   []int
	}{
		"one process":       {script: loop},
		"short processes":   {script: `for i in $(seq 300); do /bin/true; done`},
		"a process of ours": {script: loop, ours: []int{os.Getpid()}},
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
				others, err := WatchOthers(cpus, c.ours)
				if err != nil {
					t.Fatal(err)
				}
				defer others.Close()
				cmd, done := exec.Command("sh", "-c", c.script), make(chan error, 1)
				go func() { done <- cmd.Run() }()
				var seen time.Duration
				for ; len(done) == 0; time.Sleep(time.Millisecond) {
					others.Poll(time.Now(), func(used time.Duration, _ time.Time) { seen += used })
				}
				if err := <-done; err != nil {
					t.Fatal(err)
				}
				used := cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
				if counted := seen > used/2; counted != (c.ours == nil) {
					times.Errorf("saw %v of other processes, while the script used %v", seen, used)
				}
			})
		})
	}
}

func TestOthers_WhatCounts(t *testing.T) {
	cpus, _ := placement.Allowed()
	for _, c := range []struct {
		stat procfs.ProcStat
		cpus []int
		want float64
	}{
		{procfs.ProcStat{Comm: "editor"}, cpus, 1},
		{procfs.ProcStat{Comm: "on other CPUs"}, nil, 0},
		{procfs.ProcStat{Comm: "at idle priority", Policy: unix.SCHED_IDLE}, cpus, 0},
		{procfs.ProcStat{Comm: "ksoftirqd/0", Flags: kernelThread}, cpus, 0},
		{procfs.ProcStat{Comm: "kdamond.0", Flags: kernelThread}, cpus, 1},
	} {
		if got := (&Others{cpus: c.cpus}).shareOf(c.stat); got != c.want {
			t.Errorf("%s: got the share %v, want %v", c.stat.Comm, got, c.want)
		}
	}
}
