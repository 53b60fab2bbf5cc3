package testbed

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/load"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads/clients"
)

func TestShared_AgreesWithLettuce(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	dir, err := clients.Client{Name: "spring", Language: "java"}.InstallDir()
	if err != nil {
		envtest.Missing(t, err)
	}
	const below, beyond, replicaRTT = 100, 1000, 6 * time.Millisecond
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		plan := faultPlan(costtest.Find(t, "setnx-wait:pool=shared"))
		plan.ClientRTTs, plan.ReplicaRTTs = []time.Duration{2 * time.Millisecond}, []time.Duration{replicaRTT}
		plan.Arrivals, plan.Warmup, plan.Duration = load.Poisson, DefaultPlan().Warmup, 4*time.Second
		stack, network := processtest.Start(t, plan.Spec()), plan.Networks()[0]

		var ours, theirs [2]time.Duration
		for i, rate := range []float64{below, beyond} {
			plan.Rate = rate
			p50, _ := measureOnNetwork(t, stack, plan, network, beforeRun, func() {}).Spans[latency.SpanAcquire].At(results.P50)
			ours[i] = time.Duration(p50)
		}
		costtest.NoError(t, setProxies(t.Context(), stack, network))
		out, err := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(dir, "lib", "*"),
			"testdata/SharedWait.java", stack.Redis.DialAddr(stack.Redis.Primary),
			fmt.Sprint(below), fmt.Sprint(beyond)).Output()
		costtest.NoError(t, err)
		_, err = fmt.Sscan(string(out), &theirs[0], &theirs[1])
		costtest.NoError(t, err)

		t.Logf("P50 at %d and %d a second: %v, and with Lettuce %v", below, beyond, ours, theirs)
		if (ours[0]-theirs[0]).Abs() > theirs[0]/4 || min(ours[1], theirs[1]) < 20*theirs[0] {
			times.Errorf("got %v and with Lettuce %v, want the first within a quarter, and then an overload", ours, theirs)
		}
	})
}
