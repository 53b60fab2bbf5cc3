package proxy_test

import (
	"context"
	"errors"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/proxy"
)

// startProcess starts a proxy for echo servers.
func startProcess(t *testing.T, targets ...string) *proxy.Process {
	t.Helper()
	p, err := proxy.Start(t.Context(), proxy.Options{Targets: targets, Probe: proxy.Probe{Request: []byte("x\n")}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := p.Close(); err != nil {
			t.Error(err)
		}
		if err := syscall.Kill(p.PID, 0); !errors.Is(err, syscall.ESRCH) {
			t.Errorf("process %d is still running: %v", p.PID, err)
		}
	})
	return p
}

// Calibrate and Watch measure with separate probes, and must agree.
func TestCalibrate_MatchesWatch(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, testCalibrateMatchesWatch)
}

func testCalibrateMatchesWatch(t *testing.T, times *envtest.Times) {
	p := startProcess(t, startEcho(t).addr)
	seen := map[time.Duration]time.Duration{}
	for _, rtt := range []time.Duration{10 * time.Millisecond, 20 * time.Millisecond} {
		c, err := p.Calibrate(t.Context(), rtt)
		if err != nil {
			t.Fatal(err)
		}
		if c.RTT != rtt {
			t.Errorf("got a calibration for %v, want %v", c.RTT, rtt)
		}
		if c.OneWay <= 0 || 2*c.OneWay > rtt || c.Overhead <= 0 {
			times.Errorf("%v: %+v; want a positive overhead and a delay of under half the RTT", rtt, c)
		}
		trips := watch(t, p, func(s env.RTT) bool { return s.Probes >= 20 })
		if trips.Failed != 0 {
			t.Errorf("%v: %+v; want no failed probe", rtt, trips)
		}
		if trips.P50+trips.Direct < 2*c.OneWay {
			times.Errorf("%v: applied delay is below %v: %+v", rtt, c.OneWay, trips)
		}
		seen[rtt] = trips.P50
		t.Logf("%v: %+v, then %v", rtt, c, seen[rtt])
	}
	if r := float64(seen[20*time.Millisecond]) / float64(seen[10*time.Millisecond]); r < 1.6 || r > 2.4 {
		times.Errorf("RTT ratio = %.2f, want about 2: %v", r, seen)
	}
}

// watch repeats longer and longer watches until one has enough round trips.
func watch(t *testing.T, p *proxy.Process, enough func(env.RTT) bool) env.RTT {
	t.Helper()
	for pause := 100 * time.Millisecond; ; pause *= 2 {
		if err := p.StartWatch(t.Context()); err != nil {
			t.Fatal(err)
		}
		time.Sleep(pause)
		seen, err := p.StopWatch(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if enough(seen) || pause > 10*time.Second {
			return seen
		}
	}
}

func TestCalibrate_Cached(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	server := startEcho(t)
	p := startProcess(t, server.addr)
	const rtt = 10 * time.Millisecond
	known := false
	for range 10 { // noisy results are not cached
		first, err := p.Calibrate(t.Context(), rtt)
		if err != nil {
			t.Fatal(err)
		}
		if err := p.SetDelay(t.Context(), 0); err != nil {
			t.Fatal(err)
		}
		connections := server.accepted.Load()
		again, err := p.Calibrate(t.Context(), rtt)
		if err != nil {
			t.Fatal(err)
		}
		if known = again == first && server.accepted.Load() == connections; known {
			break
		}
	}
	if !known {
		t.Error("the calibration was never cached")
	}
	if elapsed := medianRTT(t, dial(t, p.Addr(0))); elapsed < rtt/2 {
		t.Errorf("RTT = %v, want about %v", elapsed, rtt)
	}
}

func TestWatch_ServerDown(t *testing.T) {
	server := startEcho(t)
	p := startProcess(t, server.addr)
	server.Close()
	if err := p.StartWatch(t.Context()); err != nil { // the next one replaces it
		t.Fatal(err)
	}
	stats := watch(t, p, func(s env.RTT) bool { return s.Failed > 0 })
	if stats.Failed == 0 || stats.Probes > 0 || stats.Direct != 0 {
		t.Errorf("got %+v, want only failed probes", stats)
	}
}

func TestStart_InvalidTargets(t *testing.T) {
	for want, targets := range map[string][]string{"no target": nil, "want an IPv4 address": {"nowhere"}} {
		_, err := proxy.Start(t.Context(), proxy.Options{Targets: targets})
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Start(%q) = %v, want %q", targets, err, want)
		}
	}
}

func TestSetState_PerTarget(t *testing.T) {
	envtest.Linux(t)
	p := startProcess(t, startEcho(t).addr, startEcho(t).addr)
	a, b := dial(t, p.Addr(0)), dial(t, p.Addr(1))
	echo(t, a, "one")
	echo(t, b, "two")
	want := proxy.State{Delay: time.Millisecond, HoldRequests: true, HoldReplies: true}
	if err := p.SetState(t.Context(), 1, want); err != nil {
		t.Fatal(err)
	}
	echo(t, a, "three")
	send(t, b, "four")
	expectSilence(t, b)
	if err := p.SetState(t.Context(), 1, proxy.State{}); err != nil {
		t.Fatal(err)
	}
	expect(t, b, "four")
	if err := p.SetState(t.Context(), 2, proxy.State{}); err == nil || !strings.Contains(err.Error(), "2 out of range") {
		t.Errorf("got %v, want out of range", err)
	}
	canceled, end := context.WithCancel(t.Context())
	end()
	if err := p.SetState(canceled, 0, proxy.State{Cut: true}); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want context.Canceled", err)
	}
	echo(t, a, "five")
}
