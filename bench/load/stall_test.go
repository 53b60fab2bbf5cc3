package load

import (
	"context"
	"os"
	"os/exec"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/timer"
	"lockcost/results/latency"
)

// A child process gets SIGSTOP twice for over 300 ms while it drives a server with a slow tail.
// Its P50 and P99 must match an undisturbed run, and it must count the excluded
// operations.
func TestRun_DriverStall(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	if os.Getenv("LOCKCOST_TEST_STOPPED") != "" {
		envtest.Retry(t, testRunDriverStall)
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	child.Env = append(os.Environ(), "LOCKCOST_TEST_STOPPED=1")
	if out, err := child.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

func testRunDriverStall(t *testing.T, times *envtest.Times) {
	baseline := driveSlowServer(t)
	// A stopped process cannot resume itself, so a shell sends the signals.
	shell := exec.Command("sh", "-c", "for i in 1 2; do sleep 0.7; kill -STOP $PPID; sleep 0.31; kill -CONT $PPID; done")
	if err := shell.Start(); err != nil {
		t.Fatal(err)
	}
	stopped := driveSlowServer(t)
	if err := shell.Wait(); err != nil {
		t.Fatal(err)
	}
	for _, q := range []float64{0.5, 0.99} {
		a, b := baseline.Spans[latency.SpanAcquire].Quantile(q), stopped.Spans[latency.SpanAcquire].Quantile(q)
		if ratio := float64(b) / float64(a); ratio < 0.7 || ratio > 1.4 {
			times.Errorf("P%v is %v, and %v when the driver is stopped", 100*q, time.Duration(a), time.Duration(b))
		}
	}
	if in := stopped.Stats; in.StallMaxNS < int64(250*time.Millisecond) || in.Excluded < 600 {
		t.Errorf("longest stall %v, %d operations excluded; want 300ms and at least 600",
			time.Duration(in.StallMaxNS), in.Excluded)
	}
}

// driveSlowServer simulates a latency of 2 ms, and 10 ms for every 25th operation.
func driveSlowServer(t *testing.T) *Recording {
	p := plan()
	p.Duration = 3 * time.Second
	return mustRun(t, p, func(_ context.Context, o *Op) error {
		latency := 2 * time.Millisecond
		if o.Slot%25 == 0 {
			latency *= 5
		}
		_ = o.timer.Wait(o.clock.Now() + latency) // unlike Sleep, it counts in the stage
		o.End(0)
		return nil
	})
}

func TestStallTracker_Pauses(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		stall          time.Duration
		atStart, atEnd int64 // operations in flight
		want           time.Duration
	}{
		"the driver was stopped":           {100 * ms, 4, 4, 99 * ms},
		"it was preempted":                 {4 * ms, 0, 0, 4 * ms},
		"it read the replies of a backlog": {30 * ms, 450, 0, 0},
		"it started overdue operations":    {10 * ms, 0, 100, 0},
		"it recorded samples":              {3 * ms / 2, 0, 0, 0},
	} {
		p := &stallTracker{clock: timer.NewClock(), inFlight: new(atomic.Int64), minPause: minPause}
		p.inFlight.Store(c.atStart)
		p.observe(0, 0)
		p.inFlight.Store(c.atEnd)
		p.observe(0, c.stall)
		var got time.Duration
		for _, pause := range p.takePauses() {
			got += pause.Lost
		}
		if got != c.want {
			t.Errorf("%s: paused for %v, want %v", name, got, c.want)
		}
	}
}
