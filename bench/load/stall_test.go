package load

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results"
)

// A child process gets SIGSTOP twice for 300 ms while it drives a server with a slow tail.
// Its P50 and P99 must match an undisturbed run, and it must count the excluded
// operations.
func TestRun_DriverStall(t *testing.T) {
	envtest.Long(t)
	if os.Getenv("LOCKCOST_TEST_STOPPED") != "" {
		baseline := driveSlowServer(t)
		os.Stdout.WriteString("\x00") // tells the parent to begin
		stopped := driveSlowServer(t)
		for _, q := range []float64{0.5, 0.99} {
			a, b := baseline.Spans[results.SpanAcquire].Quantile(q), stopped.Spans[results.SpanAcquire].Quantile(q)
			if ratio := float64(b) / float64(a); ratio < 0.7 || ratio > 1.4 {
				t.Errorf("P%v is %v, and %v when the driver is stopped", 100*q, time.Duration(a), time.Duration(b))
			}
		}
		if in := stopped.Stats; in.StallMaxNS < int64(250*time.Millisecond) || in.Excluded < 600 {
			t.Errorf("longest stall %v, %d operations excluded; want 300ms and at least 600",
				time.Duration(in.StallMaxNS), in.Excluded)
		}
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	child.Env = append(os.Environ(), "LOCKCOST_TEST_STOPPED=1")
	pipe, err := child.StdoutPipe()
	if err := cmp.Or(err, child.Start()); err != nil {
		t.Fatal(err)
	}
	out := bufio.NewReader(pipe)
	_, _ = out.ReadString('\x00') // a child that ends without it fails below
	for range 2 {
		time.Sleep(700 * time.Millisecond)
		_ = child.Process.Signal(syscall.SIGSTOP)
		time.Sleep(300 * time.Millisecond)
		_ = child.Process.Signal(syscall.SIGCONT)
	}
	text, _ := io.ReadAll(out)
	if err := child.Wait(); err != nil {
		t.Errorf("%v\n%s", err, text)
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
