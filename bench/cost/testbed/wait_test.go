package testbed

import (
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/latency"
)

// Without pipelining, WAIT has its own span, which takes the replica's RTT and is part of
// the acquire.
func TestMeasure_WaitSpan(t *testing.T) {
	envtest.Idle(t) // stalls of the driver must leave half of the samples
	plan := faultPlan(costtest.Find(t, "setnx-wait:round-trips=2"))
	plan.Rate, plan.Duration = 200, time.Second
	plan.ReplicaRTTs = []time.Duration{testRTT}
	stack := processtest.Start(t, plan.Spec())
	v := plan.Networks()[0]
	round := measureOnNetwork(t, stack, plan, v, beforeRun, func() {})
	wait, acquire := round.Spans[latency.SpanWait], round.Spans[latency.SpanAcquireService]
	if wait.Count < round.Granted/2 || *wait.P50NS < int64(testRTT)*9/10 || wait.MeanNS >= acquire.MeanNS {
		t.Errorf("WAIT span = %+v, want one RTT and less than the acquire %+v", wait, acquire)
	}
}
