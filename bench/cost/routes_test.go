package cost

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
)

// A load balancer gives the connections that have carried the first WAIT a longer route, and those of the plain lock a
// short one. The replica is on loopback, so WAIT itself costs a fraction of that route.
func TestRun_RouteIsNoCostOfWait(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	const route = 40 * time.Millisecond
	servers := processtest.Start(t, env.Spec{Replicas: 1})
	balancer := proxytest.NewDelaying(t, servers.Redis.Primary, func() proxytest.Delay {
		var delay time.Duration
		chosen := false
		return func(request []byte) time.Duration {
			if !chosen && bytes.Contains(request, []byte("\r\nnx\r\n")) {
				if chosen = true; bytes.Contains(request, []byte("\r\nwait\r\n")) {
					delay = route
				}
			}
			return delay
		}
	})
	plan := runPlan(t, "setnx", "setnx-wait")
	plan.Rate, plan.Rounds, plan.Duration, plan.Pool = 100, stats.MinRounds, 400*time.Millisecond, 12
	plan.WaitTimeout, plan.OpTimeout = 2*time.Second, 5*time.Second
	entries := costtest.Record(t, plan.Run, costtest.Connect(t, balancer.Addr())).Entries
	cost := entries[len(entries)-1].Cost[latency.SpanAcquire][results.P50]
	if cost.Interval == nil || cost.Interval.LowNS > int64(route/2) {
		t.Errorf("WAIT costs %+v, want an interval that does not count the route of %v", cost.Interval, route)
	}
}

// As from a laptop, a job takes longer than the plan's warm-up, and a round far longer than its load.
func TestRun_DistantRedis(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	distant := proxytest.NewDelaying(t, processtest.Start(t, env.Spec{}).Redis.Primary, func() proxytest.Delay {
		return func([]byte) time.Duration { return 150 * time.Millisecond }
	})
	plan := runPlan(t, "setnx")
	plan.Rate, plan.Rounds, plan.Warmup, plan.OpTimeout = 100, 3, 0, 10*time.Second
	var steps []string
	ends := map[int]time.Time{} // the estimated one, by the number of rounds done
	stack := costtest.Connect(t, distant.Addr())
	record, err := plan.Run(t.Context(), stack, costtest.NewDir(t), nil, func(p experiment.Progress) {
		if steps = append(steps, p.Step); p.Interval == nil && p.Remaining > 0 {
			ends[p.Done] = time.Now().Add(p.Remaining)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, guessed := ends[0]; guessed || len(ends) != 2 || !slices.Contains(steps, "trying setnx alone at 100/s") {
		t.Errorf("got the steps %q and the estimates %v, want the solo round, and estimates only from rounds that have ended",
			slices.Compact(steps), ends)
	}
	if e := record.Entries[1]; analysis.Saturated(e) {
		t.Errorf("got %+v, want no overload", e.Solo.Judgment)
	}
}
