package testbed

import (
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

const testRTT = 20 * time.Millisecond

func rttPlan(t *testing.T) Plan {
	plan := faultPlan(costtest.Find(t, "setnx-wait"))
	plan.Rate, plan.Duration = 200, time.Second
	plan.ReplicaRTTs, plan.ClientRTTs = []time.Duration{0, testRTT, 0, testRTT}, []time.Duration{0, 0, testRTT, testRTT}
	return plan
}

func TestPlan_WithoutASimulatedSlowState(t *testing.T) {
	for states, want := range map[results.ReplicaStates]bool{
		{Fast: true}: false, {Fast: true, Slow: true}: true, {Slow: true}: true,
	} {
		plan := rttPlan(t).withStates(states, false)
		_, second := plan.Reconnected(plan.Networks()[1])
		if got := plan.Stored().LacksSlowState; got != want || second || plan.ReplicaNagle {
			t.Errorf("%+v: got a plan that lacks the slow state: %v, want %v, and only the fast one", states, got, want)
		}
		if rttPlan(t).withStates(states, true).Stored().LacksSlowState {
			t.Errorf("%+v: the plan lacks a state that it can simulate", states)
		}
	}
}

// The client's RTT comes from a timer, unless any path of the plan needs the proxy.
func TestMeasure_RTTs(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, testMeasureRTTs)
}

func testMeasureRTTs(t *testing.T, times *envtest.Times) {
	for name, others := range map[string][]workloads.Path{"timer": nil, "proxy": {costtest.Find(t, "redis-py")}} {
		plan := rttPlan(t)
		plan.Paths, plan.Duration = append(plan.Paths, others...), 500*time.Millisecond
		if got := plan.Stored().ClientDelay; got != name {
			t.Errorf("the record says %q, want %q", got, name)
		}
		stack := processtest.Start(t, plan.Spec())
		for _, n := range plan.Networks() {
			round := measureOnNetwork(t, stack, plan, n, beforeRun, func() {})
			added := n.ReplicaRTTNS + n.ClientRTTNS
			if p50 := *round.Spans[latency.SpanAcquire].P50NS; p50 < added || p50 > added+int64(testRTT)/2 {
				times.Errorf("%s, %+v: acquire P50 = %v, want just over %v", name, n, time.Duration(p50), time.Duration(added))
			}
			if name == "timer" {
				n.ClientRTTNS = 0
			}
			checkProxy(t, round.ReplicaRTT, n.ReplicaRTTNS)
			checkProxy(t, round.ClientRTT, n.ClientRTTNS)
		}
	}
}

func checkProxy(t *testing.T, got *results.MeasuredRTT, wantNS int64) {
	t.Helper()
	if (got != nil) != (wantNS > 0) || got != nil && (got.TargetNS != wantNS || got.P50NS < wantNS/2) {
		t.Errorf("measured %+v, want a target of %d ns and a P50 of at least half that, or nil for 0", got, wantNS)
	}
}

func TestMeasure_ProxyBypassed(t *testing.T) {
	t.Parallel()
	plan := rttPlan(t)
	plan.Duration = 2 * time.Second
	stack := processtest.Start(t, plan.Spec())
	v := results.Network{ReplicaRTTNS: int64(testRTT)}
	round := measureOnNetwork(t, stack, plan, v, duringRun, func() {
		replica := redis.NewClient(stack.Redis.Options(stack.Redis.Replicas[0]))
		defer replica.Close()
		host, port, _ := strings.Cut(stack.Redis.Primary, ":")
		if err := replica.Do(t.Context(), "REPLICAOF", host, port).Err(); err != nil {
			t.Error(err)
		}
	})
	if round.Verdict != latency.Invalid || !strings.Contains(round.ProxyFault, "replica-1") {
		t.Errorf("verdict %s, reasons %v, fault %q; want invalid because of replica-1",
			round.Verdict, round.Reasons, round.ProxyFault)
	}
}

func TestSetProxies_NoProxy(t *testing.T) {
	if err := setProxies(t.Context(), &env.Stack{}, results.Network{ClientRTTNS: 1}); err == nil {
		t.Error("got no error")
	}
}

func TestPlanCheck_InvalidRTT(t *testing.T) {
	for want, change := range map[string]func(*Plan){
		"--replica-rtt -1ms: must not be negative": func(p *Plan) { p.ReplicaRTTs = []time.Duration{-time.Millisecond} },
		"has 2 values for 3 networks": func(p *Plan) {
			p.ReplicaRTTs, p.LedgerRTTs = []time.Duration{0, testRTT}, []time.Duration{0, 1, 2}
		},
		"raise --op-timeout": func(p *Plan) {
			p.LedgerRTTs = []time.Duration{200 * time.Millisecond}
		},
		"network 2 repeats": func(p *Plan) {
			p.ClientRTTs = []time.Duration{time.Millisecond, time.Millisecond}
		},
		"--client-rtt 1s: must be below --op-timeout": func(p *Plan) { p.ClientRTTs = []time.Duration{time.Second} },
		"below a proxy's overhead":                    func(p *Plan) { p.ReplicaRTTs = []time.Duration{time.Microsecond} },
		"--replica-rtt -2ns": func(p *Plan) { // the first error is deterministic
			p.ReplicaRTTs, p.ClientRTTs = []time.Duration{-2}, []time.Duration{-2}
		},
	} {
		plan := DefaultPlan()
		plan.Paths = []workloads.Path{costtest.Find(t, "setnx-wait")}
		change(&plan)
		if err := plan.CheckSettings(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

// With a ledger in another region, a shorter warm-up would make every round look saturated.
func TestPlan_WarmupOutlastsAJob(t *testing.T) {
	const rtt, roundTrips = 70 * time.Millisecond, 5
	plan := DefaultPlan()
	plan.Hold = 200 * time.Millisecond
	far := Schedule{Conditions: plan.Conditions(results.Network{LedgerRTTNS: int64(rtt)})}
	if got, job := plan.load(far).Warmup, plan.Hold+roundTrips*rtt; got < job {
		t.Errorf("got a warm-up of %v for a job of %v", got, job)
	}
}
