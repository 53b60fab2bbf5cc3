package doctor

import (
	"context"
	"errors"
	"os"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process/processtest"
	"lockcost/env/reexec"
	"lockcost/env/timer"
)

func TestMain(m *testing.M) {
	reexec.Main(Worker())
	if err := placement.Enter(); err != nil {
		panic(err)
	}
	load.DeferGC()
	os.Exit(m.Run())
}

func TestRun_ShortProfile(t *testing.T) {
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Pin: placement.Current().Pin()})
	steps := 0
	d, err := Run(t.Context(), Options{
		Redis: stack.Redis, CPUs: placement.Current().Pin(),
		Progress: func(done, total int) {
			if steps++; done >= total {
				t.Errorf("Progress(%d, %d), want done < total", done, total)
			}
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	// Queued operations record no pacer lag.
	if d.TimerSamples != int64(shortProfile.rounds*shortProfile.lagSamples) || d.PacerSamples < d.TimerSamples*9/10 ||
		steps == 0 {
		t.Errorf("too few samples: %d timer, %d pacer, %d progress calls", d.TimerSamples, d.PacerSamples, steps)
	}
	if d.TimerLagP50NS <= 0 || d.TimerLagP50NS > d.TimerLagP90NS || d.TimerLagP90NS > d.TimerLagP99NS ||
		d.TimerLagP99NS > d.TimerLagP999NS {
		t.Errorf("percentiles are out of order: %+v", d)
	}
	if d.RawPingP50NS == nil || d.RawSetP50NS == nil || *d.PingOverheadRatio <= 0 || *d.SetOverheadRatio <= 0 {
		t.Errorf("no round trips: %+v", d)
	}
	if d.DriverThroughputPerS != nil || d.ThroughputRatio != nil {
		t.Error("the short profile measured peak throughput")
	}
	if len(d.Linearity) != len(shortProfile.delays) {
		t.Fatalf("got linearity for %d delays, want %d", len(d.Linearity), len(shortProfile.delays))
	}
	for i, l := range d.Linearity {
		if l.InjectedNS != int64(shortProfile.delays[i]) || l.Samples < 400 || l.ExcessP50NS <= 0 || l.ServerLateP50NS < 0 {
			t.Errorf("linearity at %v: %+v", shortProfile.delays[i], l)
		}
	}
}

func TestRun_Canceled(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := Run(ctx, Options{Progress: func(int, int) {}}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
}

// spinTimer has the defect that the linearity probe must detect: it wakes early and
// busy-waits, and no reply is read meanwhile.
type spinTimer struct {
	timer.Timer
	clock *timer.Clock
}

const spin = 200 * time.Microsecond

func (s spinTimer) Wait(until time.Duration) error {
	if err := s.Timer.Wait(until - spin); err != nil {
		return err
	}
	for s.clock.Now() < until {
	}
	return nil
}

// A reply that arrives during the spin is delayed by up to the spin's length. At 1000/s
// that affects latencies between 800 and 1000 µs.
func TestLinearity_DetectsSpinningPacer(t *testing.T) {
	envtest.Long(t)
	envtest.RequireDedicatedCPU(t)
	good := linearity(t, nil)
	bad := linearity(t, func(c *timer.Clock) (timer.Timer, error) {
		inner, err := timer.New(c)
		return spinTimer{inner, c}, err
	})
	if bad < 60*us || bad < 3*good/2 {
		t.Errorf("spread = %v with a %v spin, want well above the %v without it", bad, spin, good)
	}
}

// linearity returns the spread of the driver's overhead across delays.
func linearity(t *testing.T, newTimer func(*timer.Clock) (timer.Timer, error)) time.Duration {
	t.Helper()
	s, err := newSuite(t.Context(), Options{CPUs: placement.Current().Pin()})
	if err != nil {
		t.Fatal(err)
	}
	defer s.close()
	s.plan.NewTimer = newTimer
	for range 4 {
		for _, probe := range s.linearityProbes() {
			if err := probe.run(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := s.delayServer.stop(t.Context()); err != nil {
		t.Fatal(err)
	}
	found := s.report()
	t.Logf("%+v", found.Linearity)
	return time.Duration(*found.LinearitySpreadNS)
}
