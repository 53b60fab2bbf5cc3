package main

import (
	"path/filepath"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// With evenly spaced arrivals, each lock would share the acknowledgment that its neighbor has asked for, and WAIT after
// the reply would seem to cost hardly more than in a pipeline.
func TestRun_BothFormsOfWait(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	needServers(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		dir := filepath.Join(t.TempDir(), "run")
		stdout, _ := callDone(t, "run", "--out", dir, "--quiet", "--ledger-engine", "none", "--rounds", "6",
			"--duration", "200ms", "--rate", "500", "--client-rtt", "2ms", "--replica-rtt", "2ms", "--details")
		checkSays(t, stdout, "random arrivals",
			"setnx-then-wait +SETNX, then WAIT", `setnx-wait +SETNX \+ WAIT`, "insert-first +insert before",
			"idempotent +insert after")
		acquire := latency.Tables(must(runstore.Runs.Load(dir))(t).Entries)[0].Acquire
		added := func(name string) float64 {
			return float64(acquire.Find(name).Cost[latency.SpanAcquire][results.P50].DiffNS)
		}
		if ratio := added("setnx-then-wait") / added("setnx-wait"); !(ratio > 1.45 && ratio < 2.3) {
			times.Errorf("WAIT after the reply adds %.2f times as much as in a pipeline, want nearly twice\n%s", ratio, stdout)
		}
	})
}

// The SLO leaves room for one round trip to Redis, but not for two.
func TestSweep_EachFormOfWaitHasItsVerdict(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		stack, dir := processtest.Start(t, env.Spec{Replicas: 1}), filepath.Join(t.TempDir(), "sweep")
		delay := func([]byte) time.Duration { return 4 * time.Millisecond }
		proxy := proxytest.NewDelaying(t, stack.Redis.Primary, func() proxytest.Delay { return delay })
		_, stdout, _ := call(t, "sweep", "--out", dir, "--quiet", "--redis", proxy.Addr(),
			"--rate", "190", "--max-rate", "190", "--pool", "16", "--duration", "200ms", "--slo", "p50=7500us")
		checkSays(t, stdout, `SETNX, then WAIT 1 100 \(pool of 16\)`, `SETNX \+ WAIT 1 100 in a pipeline \(pool of 16\)`)
		want := map[string]latency.SLOOutcome{"setnx-then-wait": latency.SLOMissed, "setnx-wait": latency.SLOMet}
		for _, c := range must(runstore.Runs.Load(dir))(t).Capacity {
			if got := c.Lock.At(190).Outcome; want[c.Name] != "" && got != want[c.Name] {
				times.Errorf("%s: got %s, want %s\n%s", c.Name, got, want[c.Name], stdout)
			}
		}
	})
}
