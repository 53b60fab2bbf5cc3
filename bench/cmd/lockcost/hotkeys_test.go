package main

import (
	"math"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// runHot runs one rate on hot keys, and returns the summary on one line and each path's result.
func runHot(t *testing.T, args string) (summary string, byPath map[string]*latency.HotKey) {
	t.Helper()
	needServers(t)
	dir := filepath.Join(t.TempDir(), "run")
	table, _ := callDone(t, append([]string{"run", "--out", dir, "--quiet"}, strings.Fields(args)...)...)
	checkPlot(t, dir, table, "wait")
	record, byPath := must(runstore.Runs.Load(dir))(t), map[string]*latency.HotKey{}
	for _, e := range record.Entries {
		if e.HotKey == nil {
			t.Fatalf("%s had no job on a hot key:\n%s", e.Name(), table)
		}
		byPath[e.Name()] = e.HotKey
	}
	t.Log(table)
	return strings.Join(strings.Fields(table), " "), byPath
}

// At 100 jobs a second, a hold of 20 ms is twice what a key can serve, whatever protects it.
func TestRun_OverloadedKey(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	summary, paths := runHot(t, "--paths setnx,row-lock,optimistic --keys 1 --hold 20ms --rate 100 --duration 5s "+
		"--acquire-timeout 200ms")
	if !strings.Contains(summary, "the key is the limit") || strings.Contains(summary, " adds ") {
		t.Error("want the summary to blame the key, and to rank nothing")
	}
	for name, h := range paths {
		if h.LimitPerS > 50 || h.GoodputPerS > 51 || h.GoodputPerS == 0 || h.Utilization < 1.5 {
			t.Errorf("%s: got a limit of %.0f/s, a goodput of %.0f/s and a utilization of %.2f; want at most 50/s, and about 2",
				name, h.LimitPerS, h.GoodputPerS, h.Utilization)
		}
		if p99 := h.Wait[results.P99]; h.GaveUpRatio < 0.3 || !p99.LowerBound || p99.ValueNS < 200e6 {
			t.Errorf("%s: %.2f gave up and the P99 is %+v; want about half, and at least the timeout", name, h.GaveUpRatio, p99)
		}
		if h.Payments < 0.99 || (h.Payments > 1.5) != (name == "optimistic") {
			t.Errorf("%s: got %.2f payments for each grant; want one, and more only if optimistic", name, h.Payments)
		}
	}
}

// Without waiting, a key is an M/G/1/1 system, which refuses ρ / (1+ρ) of its jobs (Erlang B).
func TestRun_OneAttemptOnHotKey(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.SkipUnderRace(t)
	_, paths := runHot(t, "--paths setnx,optimistic --keys 1 --hot-share 50% --hold 40ms --rate 100 --duration 3s "+
		"--acquire-timeout 0")
	for name, h := range paths {
		if want := h.Utilization / (1 + h.Utilization); math.Abs(h.GaveUpRatio-want) > 0.15 {
			t.Errorf("%s: %.2f gave up at a utilization of %.2f, want %.2f", name, h.GaveUpRatio, h.Utilization, want)
		}
		if h.Cold[results.P50].Samples == 0 {
			t.Errorf("%s: got no cold jobs, want half of all", name)
		}
	}
}

// A queue is close to ideal. redis-py sleeps for 100 ms between attempts, as poll=100ms does.
func TestRun_QueueAgainstPolling(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	t.Run("own locks", func(t *testing.T) {
		envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
			testQueueAgainstPolling(t, times, "row-lock", "setnx:poll=100ms")
		})
	})
	t.Run("libraries", func(t *testing.T) {
		envtest.Weekly(t)
		needClients(t)
		envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
			testQueueAgainstPolling(t, times, "redisson:lock=fair", "redis-py")
		})
	})
}

func testQueueAgainstPolling(t *testing.T, times *envtest.Times, queue, poller string) {
	summary, paths := runHot(t, "--paths "+queue+","+poller+" --keys 1 --hold 10ms --rate 45 --duration 10s --seed 1")
	for name, polls := range map[string]bool{queue: false, poller: true} {
		h := paths[name]
		if h.Requests == 0 {
			t.Errorf("%s: got no requests", name)
		}
		if (h.OvertakenRatio > 0.5) != polls || h.Sleeps != polls {
			times.Errorf("%s: %.2f of the waiters were overtaken, and a hand-over takes %v; want polling = %v",
				name, h.OvertakenRatio, time.Duration(h.HandOverNS), polls)
		}
		if p99 := time.Duration(h.Wait[results.P99].ValueNS); polls && p99 < 300*time.Millisecond {
			times.Errorf("%s: got a P99 of %v, want several polling intervals", name, p99)
		}
	}
	if !times.Failed() && !strings.Contains(summary, "causes the latency of "+poller+":") {
		t.Errorf("want the summary to blame the polling interval of %s", poller)
	}
}

func TestRun_HotKeysWithoutLedger(t *testing.T) {
	t.Parallel()
	needServers(t)
	runLocks(t, []string{"setnx"}, "--ledger-engine=none", "--replicas=0", "--nodes=sentinel=0", "--paths=setnx",
		"--keys=2", "--op-timeout=5s")
}
