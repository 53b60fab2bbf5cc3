package testbed

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
)

// When to inject a fault: just before the run, or after its first second.
const (
	beforeRun = iota
	duringRun
)

// measureWithFault measures the plan's first path once, with a fault.
func measureWithFault(t *testing.T, stack *env.Stack, plan Plan, when int, inject func()) latency.Round {
	t.Helper()
	return measureOnNetwork(t, stack, plan, results.Network{}, when, inject)
}

func measureOnNetwork(t *testing.T, stack *env.Stack, plan Plan, n results.Network, when int,
	inject func()) latency.Round {
	t.Helper()
	testbed, err := openTestbed(t.Context(), plan, stack)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := testbed.Close(t.Context()); err != nil {
			t.Error(err)
		}
	}()
	if err := testbed.check(t.Context(), plan.Paths[0]); err != nil {
		t.Fatal(err)
	}
	var once sync.Once
	var injected sync.WaitGroup
	if when == beforeRun {
		once.Do(inject)
	}
	s := schedule(plan, n)
	s.Paths = s.Paths[:1]
	rounds, err := testbed.Measure(t.Context(), s, func(experiment.Interval) {
		once.Do(func() { injected.Go(inject) })
	})
	injected.Wait()
	if err != nil {
		t.Fatal(err)
	}
	return rounds[0]
}

func schedule(plan Plan, n results.Network) Schedule {
	return Schedule{Paths: plan.Paths, Conditions: plan.Conditions(n), Duration: plan.Duration, Hot: plan.Keys > 0}
}

func faultPlan(path workloads.Path) Plan {
	plan := DefaultPlan()
	plan.Ledger, plan.Arrivals = false, load.Constant // the tests count on the number of jobs
	plan.Paths = []workloads.Path{path}
	plan.Warmup, plan.Duration = 200*time.Millisecond, 3*time.Second
	return plan
}

// reporter returns the function that reports a wrong verdict of these runs. It allows another attempt
// only if the machine stalled in one of them: for a fifth of it, or just when it ended.
func reporter(t *testing.T, times *envtest.Times, rounds ...latency.Round) func(format string, args ...any) {
	for _, round := range rounds {
		if round.Driver.Excluded > round.Offered/5 || round.Driver.InFlightAtEnd+round.Driver.LateAtEnd > 10 {
			return times.Errorf
		}
	}
	return t.Errorf
}

// Redis stalls for 200 ms of 3 s. The 200 arrivals in that time wait 200, 199, …, 1 ms.
// The P99 of 3000 samples is the 31st largest, 170 ms; the P90 is unaffected.
func TestMeasure_ServerStall(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testMeasureServerStall)
}

func testMeasureServerStall(t *testing.T, times *envtest.Times) {
	stack := processtest.Start(t, env.Spec{})
	var frozen time.Duration // 200 ms plus scheduling delays
	round := measureWithFault(t, stack, faultPlan(costtest.Find(t, "setnx")), duringRun, func() {
		if err := stack.Faults.Pause("primary"); err != nil {
			t.Error(err)
		}
		start := time.Now()
		time.Sleep(200 * time.Millisecond)
		if err := stack.Faults.Resume("primary"); err != nil {
			t.Error(err)
		}
		frozen = time.Since(start)
	})
	if round.Verdict == latency.Invalid {
		reporter(t, times, round)("verdict %s: %v; want a usable run", round.Verdict, round.Reasons)
		return
	}
	acquire := round.Spans[latency.SpanAcquire]
	want := frozen - 30*time.Millisecond
	if p99 := time.Duration(*acquire.P99NS); p99 < want-25*time.Millisecond || p99 > want+50*time.Millisecond {
		times.Errorf("P99 = %v, want about %v", p99, want)
	}
	if p90 := time.Duration(*acquire.P90NS); p90 > 50*time.Millisecond {
		times.Errorf("P90 = %v, want it unaffected by the stall", p90)
	}
	if round.Offered != 3000 || round.Granted != 3000 {
		t.Errorf("offered %d, granted %d, want all 3000", round.Offered, round.Granted)
	}
}

// The test re-executes itself, and the child gets SIGSTOP for 200 ms while it measures.
func TestMeasure_DriverStall(t *testing.T) {
	envtest.Idle(t)
	envtest.SkipUnderRace(t) // a skip of the child would count as a missing server
	if os.Getenv("LOCKCOST_TEST_FROZEN") != "" {
		envtest.Retry(t, testMeasureDriverStall)
		return
	}
	child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$", "-test.v")
	child.Env = append(os.Environ(), "LOCKCOST_TEST_FROZEN=1")
	child.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	out, err := child.CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	if strings.Contains(string(out), "--- SKIP") {
		envtest.Missing(t, string(out))
	}
}

func testMeasureDriverStall(t *testing.T, times *envtest.Times) {
	stack := processtest.Start(t, env.Spec{})
	round := measureWithFault(t, stack, faultPlan(costtest.Find(t, "setnx")), duringRun, func() {
		// A stopped process cannot resume itself, so a shell sends both signals.
		_ = exec.Command("sh", "-c", "kill -STOP $PPID; sleep 0.2; kill -CONT $PPID").Run()
	})
	if round.Driver.Excluded == 0 {
		t.Error("no operation was excluded")
	}
	if round.Verdict != latency.Valid {
		reporter(t, times, round)("verdict %s, %v; want a valid run", round.Verdict, round.Reasons)
		return
	}
	if pause := time.Duration(round.Driver.StallMaxNS); pause < 150*time.Millisecond {
		times.Errorf("longest driver stall = %v, want about 200ms", pause)
	}
	if p90 := time.Duration(*round.Spans[latency.SpanAcquire].P90NS); p90 > 100*time.Millisecond {
		times.Errorf("acquire P90 = %v, want it unaffected by the driver stall", p90)
	}
}

// With the replica stopped, each WAIT takes its full 100 ms timeout, so four workers
// complete 40 of the 200 operations a second.
func TestMeasure_TooFewWorkers(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1})
	plan := faultPlan(costtest.Find(t, "setnx-wait"))
	plan.Rate = 200
	plan.Workers = 4
	plan.Duration = time.Second
	plan.OpTimeout = time.Second
	round := measureWithFault(t, stack, plan, beforeRun, func() {
		if err := stack.Faults.Pause("replica-1"); err != nil {
			t.Error(err)
		}
	})
	// On a noisy machine the verdict may be invalid, which outranks saturated.
	if round.Verdict == latency.Valid {
		t.Errorf("verdict %s: %v; want saturated or invalid", round.Verdict, round.Reasons)
	}
	if !slices.Contains(round.Reasons, latency.ReasonWorkers) {
		t.Errorf("the reasons do not name the workers: %v", round.Reasons)
	}
	if round.Driver.Queued == 0 || round.Offered != round.Completed+round.Expired {
		t.Errorf("queued %d, offered %d, completed %d, expired %d",
			round.Driver.Queued, round.Offered, round.Completed, round.Expired)
	}
}

// With an unresponsive Redis every operation times out, however many workers there are.
func TestMeasure_UnresponsiveRedis(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{})
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Rate = 200
	plan.OpTimeout = 300 * time.Millisecond
	round := measureWithFault(t, stack, plan, duringRun, func() {
		if err := stack.Faults.Pause("primary"); err != nil {
			t.Error(err)
		}
		time.Sleep(plan.Duration + plan.OpTimeout)
		if err := stack.Faults.Resume("primary"); err != nil { // for the keys to be removed
			t.Error(err)
		}
	})
	if round.Verdict == latency.Valid || !slices.Contains(round.Reasons, latency.ReasonTimeouts) {
		t.Errorf("verdict %s: %v; want timeouts", round.Verdict, round.Reasons)
	}
	if round.Censored() < round.Offered/3 {
		t.Errorf("%d of %d operations timed out, want at least a third: %v", round.Censored(), round.Offered, round.Errors)
	}
}

func TestMeasure_ReplicaRestart(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1})
	plan := faultPlan(costtest.Find(t, "setnx-wait"))
	plan.Duration, plan.WaitTimeout = 4*time.Second, 50*time.Millisecond
	round := measureWithFault(t, stack, plan, duringRun, func() {
		if err := stack.Faults.Kill("replica-1"); err != nil {
			t.Error(err)
		}
		time.Sleep(300 * time.Millisecond) // outlast the WAIT timeout
		if _, err := stack.Faults.Restart(t.Context(), "replica-1"); err != nil {
			t.Error(err)
		}
	})
	if round.Unreplicated == 0 || round.Granted < round.Offered/4 || len(round.Errors) > 0 {
		t.Errorf("granted %d, unreplicated %d, errors %v of %d",
			round.Granted, round.Unreplicated, round.Errors, round.Offered)
	}
	if round.Completed != round.Granted+round.Held+round.Unreplicated {
		t.Errorf("completed %d is not granted %d + held %d + unreplicated %d",
			round.Completed, round.Granted, round.Held, round.Unreplicated)
	}
}

func TestMeasure_PoolExhausted(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1})
	plan := faultPlan(costtest.Find(t, "setnx-wait:pool=1"))
	plan.Rate, plan.OpTimeout, plan.Duration = 200, 300*time.Millisecond, 3*time.Second // enough for a P99
	round := measureWithFault(t, stack, plan, beforeRun, func() {
		if err := stack.Faults.Pause("replica-1"); err != nil {
			t.Error(err)
		}
	})
	if round.Spans[latency.SpanPoolWait].MaxNS < int64(50*time.Millisecond) {
		t.Errorf("pool wait is at most %v, with one connection and WAITs of 100 ms",
			time.Duration(round.Spans[latency.SpanPoolWait].MaxNS))
	}
	if !slices.Contains(round.Reasons, latency.ReasonPoolWait) {
		t.Errorf("verdict %s does not name the pool: %v", round.Verdict, round.Reasons)
	}
}

func TestMeasure_Contention(t *testing.T) {
	t.Parallel()
	stack := processtest.Start(t, env.Spec{})
	plan := faultPlan(costtest.Find(t, "setnx"))
	plan.Keys = 1
	plan.Hold = 50 * time.Millisecond
	plan.Rate = 200
	plan.Duration, plan.OpTimeout = time.Second, 5*time.Second
	round := measureWithFault(t, stack, plan, beforeRun, func() {})
	if round.Held == 0 || round.Granted == 0 || round.Held+round.Granted != round.Offered {
		t.Errorf("granted %d, held %d of %d", round.Granted, round.Held, round.Offered)
	}
	// An operation that a driver stall has delayed is in neither span. On a busy machine, a refusal can be a wait.
	waited := round.Spans[latency.SpanAcquireFailed].Count
	acquired, refused := round.Spans[latency.SpanAcquire].Count-waited, round.Spans[latency.SpanRefused].Count+waited
	if acquired > round.Granted || refused > round.Held || acquired+refused+round.Driver.Excluded != round.Offered {
		t.Errorf("acquire has %d samples and refused %d, with %d excluded; want %d and %d",
			acquired, refused, round.Driver.Excluded, round.Granted, round.Held)
	}
	if c := round.Contention; c.Granted+c.GaveUp != c.Jobs || c.Jobs < round.Offered {
		t.Errorf("got %+v, want each of %d jobs to be granted or to give up", c, round.Offered)
	}

	plan.AcquireTimeout = 5 * time.Second
	plan.Rate, plan.Hold = 20, 10*time.Millisecond
	if retrying := measureWithFault(t, stack, plan, beforeRun, func() {}); retrying.Held > 0 {
		t.Errorf("%d of %d refused despite retries, want none", retrying.Held, retrying.Offered)
	}
}
