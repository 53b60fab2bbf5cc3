package cost

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
	"lockcost/workloads/clients"
)

func TestPlan_WithOwnPools(t *testing.T) {
	for paths, want := range map[string]string{
		"setnx fencing":                     "setnx fencing",
		"setnx setnx-wait fencing":          "setnx setnx-wait setnx-wait:pool=12 fencing",
		"setnx-wait setnx-wait:pool=shared": "setnx-wait setnx-wait:pool=12 setnx-wait:pool=shared",
		"setnx-wait setnx-wait:pool=8":      "setnx-wait setnx-wait:pool=8",
	} {
		plan := oneRateSweep(t, 1000, 10*time.Millisecond, strings.Fields(paths)...)
		plan.Instances, plan.Pool = 2, workloads.SharedPool
		var labels []string
		for _, path := range plan.withOwnPools() {
			labels = append(labels, path.Label())
		}
		if got := strings.Join(labels, " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestShared_AgreesWithLettuce(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	dir, err := clients.Client{Name: "spring", Language: "java"}.InstallDir()
	if err != nil {
		envtest.Missing(t, err)
	}
	const below, beyond, replicaRTT = 100, 1000, 6 * time.Millisecond
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		plan := runPlan(t, "setnx-wait:pool=shared")
		plan.ClientRTTs, plan.ReplicaRTTs = []time.Duration{2 * time.Millisecond}, []time.Duration{replicaRTT}
		plan.Arrivals, plan.Duration = load.Poisson, 4*time.Second
		stack, network := processtest.Start(t, plan.Spec()), plan.Networks()[0]

		var ours, theirs [2]time.Duration
		for i, rate := range []float64{below, beyond} {
			plan.Rate = rate
			p50, _ := measureOnNetwork(t, stack, plan, network, beforeRun, func() {}).Spans[latency.SpanAcquire].At(results.P50)
			ours[i] = time.Duration(p50)
		}
		noError(t, setProxies(t.Context(), stack, network))
		out, err := exec.CommandContext(t.Context(), "java", "-XX:TieredStopAtLevel=1", "-cp", filepath.Join(dir, "lib", "*"),
			"testdata/SharedWait.java", stack.Redis.DialAddr(stack.Redis.Primary),
			fmt.Sprint(below), fmt.Sprint(beyond)).Output()
		noError(t, err)
		_, err = fmt.Sscan(string(out), &theirs[0], &theirs[1])
		noError(t, err)

		t.Logf("P50 at %d and %d a second: %v, and with Lettuce %v", below, beyond, ours, theirs)
		if (ours[0]-theirs[0]).Abs() > theirs[0]/4 || min(ours[1], theirs[1]) < 20*theirs[0] {
			times.Errorf("got %v and with Lettuce %v, want the first within a quarter, and then an overload", ours, theirs)
		}
	})
}

func TestRun_BacklogOnASharedConnection(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	servers := processtest.Start(t, env.Spec{Replicas: 1, Delays: true})
	noError(t, setProxies(t.Context(), servers, results.Network{ReplicaRTTNS: 80e6}))
	plan := runPlan(t, "setnx-wait:pool=shared:round-trips=1")
	plan.Rate, plan.Rounds, plan.Duration, plan.OpTimeout = 200, 1, 500*time.Millisecond, 300*time.Millisecond
	record, err := Run(t.Context(), plan, connect(t, servers.Redis.Primary), newRunDir(t), nil,
		func(experiment.Progress) {})
	noError(t, err)
	if round := record.Entries[1].Rounds[0]; round.TimedOut == 0 ||
		round.Granted+round.Unreplicated+round.Failed()+round.Expired != 100 {
		t.Errorf("got %+v, want timeouts, and all 100 operations", round.Counts)
	}
	admin := envtest.Client(t, servers, servers.Redis.Primary)
	blocked := admin.InfoMap(t.Context(), "clients").Item("Clients", "blocked_clients")
	if keys := admin.Keys(t.Context(), "*").Val(); len(keys) > 0 || blocked != "0" {
		t.Errorf("the run has left the keys %q and %s blocked clients", keys, blocked)
	}
}
