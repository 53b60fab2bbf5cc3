package usage

import (
	"errors"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process/processtest"
)

func TestMachine_OtherCPUTime(t *testing.T) {
	const ms = time.Millisecond
	type processes = map[processID]processTime
	shell, build := processID{pid: 1}, processID{pid: 2}
	for name, c := range map[string]struct {
		before, after processes
		want          time.Duration
	}{
		"running":       {processes{build: {50 * ms, 0, 1}}, processes{build: {80 * ms, 0, 1}}, 30 * ms},
		"started":       {nil, processes{build: {80 * ms, 0, 1}}, 80 * ms},
		"on other CPUs": {nil, processes{build: {80 * ms, 0, 0.25}}, 20 * ms},
		"came and went": {processes{shell: {0, 10 * ms, 1}}, processes{shell: {0, 90 * ms, 1}}, 80 * ms},
		"exited": {
			processes{shell: {0, 0, 1}, build: {50 * ms, 0, 1}}, processes{shell: {0, 60 * ms, 1}}, 10 * ms,
		},
		"exited, and nobody waited for it": {
			processes{shell: {0, 0, 1}, build: {time.Hour, 0, 1}}, processes{shell: {20 * ms, 0, 1}}, 20 * ms,
		},
	} {
		if got := (Machine{others: c.after}).OtherCPUTime(Machine{others: c.before}); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

func TestReadMachine_TellsOursFromOthers(t *testing.T) {
	envtest.Idle(t)
	cpus, err := placement.Allowed()
	if err != nil {
		t.Fatal(err)
	}
	child := exec.CommandContext(t.Context(), "sleep", "60")
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = child.Wait() })
	before := ReadMachine(cpus, nil)
	for id := range before.others {
		if id.pid == child.Process.Pid {
			t.Error("a child of this process counts as another process")
		}
	}
	envtest.Disturb(t, 1)
	envtest.Eventually(t, "the time of a busy loop", func() error {
		if ReadMachine(cpus, nil).OtherCPUTime(before) < 200*time.Millisecond {
			return errors.New("less than 200 ms")
		}
		return nil
	})
}

func TestMachine_Forked(t *testing.T) {
	s := processtest.Start(t, env.Spec{})
	client, pid := envtest.Client(t, s, s.Redis.Primary), s.Nodes[0].PID
	read := func() Machine { return ReadMachine(nil, []int{pid}) }
	before := read()
	if read().Forked(pid, before) {
		t.Error("an idle Redis has forked")
	}
	if err := client.BgSave(t.Context()).Err(); err != nil {
		t.Fatal(err)
	}
	envtest.Eventually(t, "the snapshot", func() error {
		if client.InfoMap(t.Context(), "persistence").Item("Persistence", "rdb_bgsave_in_progress") != "0" {
			return errors.New("still in progress")
		}
		return nil
	})
	if !read().Forked(pid, before) {
		t.Error("the child of BGSAVE went unnoticed")
	}
}

func TestMachine_Strained(t *testing.T) {
	s := processtest.Start(t, env.Spec{})
	client, pids := envtest.Client(t, s, s.Redis.Primary), []int{s.Nodes[0].PID}
	for size, want := range map[int64]bool{1: false, 32 << 20: true} {
		before := ReadMachine(nil, pids)
		if err := client.Set(t.Context(), "key", make([]byte, size), 0).Err(); err != nil {
			t.Fatal(err)
		}
		if got := ReadMachine(nil, pids).Strained(pids[0], before); got != want {
			t.Errorf("after a value of %d bytes: got %v, want %v", size, got, want)
		}
	}
}

func TestMachine_IdlePriorityIsNoNoise(t *testing.T) {
	cpus, _ := placement.Allowed()
	for policy, want := range map[uint]bool{unix.SCHED_NORMAL: true, unix.SCHED_IDLE: false} {
		m := Machine{others: map[processID]processTime{}}
		m.addOther(procfs.ProcStat{PID: os.Getpid(), Policy: policy, CUTime: 1}, cpus)
		if got := m.OtherCPUTime(Machine{}) > 0; got != want {
			t.Errorf("policy %d: counted = %v, want %v", policy, got, want)
		}
	}
}
