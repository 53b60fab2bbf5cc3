package load

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// Like the real driver, the tests run on a dedicated CPU if there is one.
func TestMain(m *testing.M) {
	if err := placement.Enter(); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(m.Run())
}

// echo starts an echo server and returns n connections to it.
func echo(t *testing.T, n int) []net.Conn {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go func() { defer conn.Close(); _, _ = io.Copy(conn, conn) }()
		}
	}()
	var conns []net.Conn
	for range n {
		conn, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		conns = append(conns, conn)
	}
	return conns
}

// A poller that never yielded would leave replies to sysmon, which polls every 10 ms.
func TestPoller_ReducesLag(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.RequireDedicatedCPU(t)
	envtest.Retry(t, testPollerReducesLag)
}

func testPollerReducesLag(t *testing.T, times *envtest.Times) {
	conns := echo(t, 50)
	measure := func(polled bool) *Recording {
		p := plan()
		p.Workers, p.Sleep = len(conns), !polled
		r := mustRun(t, p, func(_ context.Context, o *Op) error {
			conn := conns[o.Slot%int64(len(conns))]
			var b [1]byte
			if _, err := conn.Write(b[:]); err != nil {
				return err
			}
			_, err := io.ReadFull(conn, b[:])
			o.End(0)
			return err
		})
		if r.Done != r.Offered {
			t.Fatalf("polled %v: %d of %d done", polled, r.Done, r.Offered)
		}
		return r
	}
	var lag, reply [2][]int64 // the P50 of each run
	add := func(i int, r *Recording) {
		lagNS, _ := r.Recorded[latency.SpanLag].At(results.P50)
		replyNS, _ := r.Recorded[latency.SpanAcquire].At(results.P50)
		lag[i], reply[i] = append(lag[i], lagNS), append(reply[i], replyNS)
	}
	for range 3 {
		add(0, measure(true))
		add(1, measure(false))
	}
	if polled, asleep := stats.Median(lag[0]), stats.Median(lag[1]); polled >= asleep {
		times.Errorf("lag at P50: %d ns polled, %d ns sleeping", polled, asleep)
	}
	if polled, asleep := stats.Median(reply[0]), stats.Median(reply[1]); polled > 2*asleep {
		times.Errorf("a round trip at P50: %d ns polled, %d ns sleeping", polled, asleep)
	}
}

func TestPoller_CPUAccounting(t *testing.T) {
	envtest.Idle(t)
	envtest.RequireDedicatedCPU(t)
	envtest.Retry(t, testPollerCPUAccounting)
}

func testPollerCPUAccounting(t *testing.T, times *envtest.Times) {
	busy := func(work time.Duration) float64 {
		p := plan()
		p.Rate = 500
		r := mustRun(t, p, func(context.Context, *Op) error {
			for start := time.Now(); time.Since(start) < work; {
			}
			return nil
		})
		return r.Stats.CPUBusyRatio
	}
	// The poller measures wall time, so preemption by another process looks like work. That
	// only ever adds, so one undisturbed sample shows that polling is not counted.
	envtest.Eventually(t, "an undisturbed sample", func() error {
		if idle := busy(0); idle > 0.3 {
			return fmt.Errorf("idle utilization = %.2f, want about 0", idle)
		}
		return nil
	})
	if half := busy(time.Millisecond); half < 0.4 {
		times.Errorf("utilization at half load = %.2f, want at least 0.5", half)
	}
}

func TestPoller_DetectsStall(t *testing.T) {
	envtest.Idle(t)
	envtest.RequireDedicatedCPU(t)
	p := plan()
	p.Rate = 100
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		if o.Slot == 20 { // hog the driver's only CPU
			for start := time.Now(); time.Since(start) < 8*time.Millisecond; {
			}
		}
		return nil
	})
	if in := r.Stats; in.Stalls == 0 || in.StallMaxNS < int64(7*time.Millisecond) {
		t.Errorf("%d stalls, the longest %d ns; want one of 8 ms", in.Stalls, in.StallMaxNS)
	}
}

func TestSpins(t *testing.T) {
	envtest.Idle(t)
	envtest.RequireDedicatedCPU(t)
	if low, high := Spins(plan()), Spins(Plan{Rate: 2 * maxPollRate}); !low || high {
		t.Errorf("Spins = %v at 1000/s and %v above maxPollRate, want true and false", low, high)
	}
	t.Setenv(PollEnv, "off")
	if Spins(plan()) {
		t.Errorf("Spins = true with %s=off, want false", PollEnv)
	}
}
