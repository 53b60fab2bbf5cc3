package pause

import (
	"fmt"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(Worker())
	os.Exit(m.Run())
}

const length = 500 * time.Millisecond

func start(t *testing.T) (d *Detector, cpus []int) {
	t.Helper()
	cpus, err := placement.Allowed()
	if err != nil {
		t.Fatal(err)
	}
	if d, err = Start(t.Context(), cpus[:1]); err != nil {
		t.Fatal(err)
	}
	return d, cpus
}

// A stopped thread is like one on a paused CPU: it neither runs nor waits in the run queue.
func TestDetector_SeesPause(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) { // the signal can arrive between two sleeps
		d, _ := start(t)
		for _, signal := range []syscall.Signal{syscall.SIGSTOP, syscall.SIGCONT} {
			if err := syscall.Kill(d.process.PID, signal); err != nil {
				t.Fatal(err)
			}
			time.Sleep(length)
		}
		if got := d.Stop(); got < length/2 {
			times.Errorf("pauses = %v, want about %v", got, length)
		}
	})
}

func TestDetector_IgnoresBusyCPU(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		d, cpus := start(t)
		// At the lowest priority the thread is late nearly all the time, as it is beside a real-time server.
		threads, _ := os.ReadDir(fmt.Sprintf("/proc/%d/task", d.process.PID))
		for _, thread := range threads {
			id, _ := strconv.Atoi(thread.Name())
			_ = unix.SchedSetAttr(id, &unix.SchedAttr{Policy: unix.SCHED_IDLE}, 0)
		}
		stop := envtest.Disturb(t, 2*len(cpus))
		time.Sleep(length)
		stop()
		if got := d.Stop(); got > length/4 {
			times.Errorf("pauses = %v in %v, want hardly any", got, length)
		}
	})
}
