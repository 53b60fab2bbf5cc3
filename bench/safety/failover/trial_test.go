package failover

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/workloads"
)

func TestMain(m *testing.M) {
	reexec.Main(append(Subprocesses(), proxy.Worker())...)
	if dir := os.Getenv(victimDirEnv); dir != "" {
		runVictim(dir)
	}
	os.Exit(m.Run())
}

// maxAttempts limits the attempts at an inconclusive trial: on a busy machine a failover
// may come too late.
const maxAttempts = 4

// trialSpec names a trial.
type trialSpec struct{ scenario, path string }

// parallelTrials is how many light trials run at once. They are idle most of the time.
const parallelTrials = 6

// trialSlots is shared by all tests, because parallel tests would otherwise overload the
// machine and spoil each other's trials.
var trialSlots = semaphore.NewWeighted(parallelTrials)

// runTrials runs each trial on real servers, and repeats inconclusive ones.
func runTrials(t *testing.T, all ...trialSpec) map[trialSpec]*outcome {
	t.Helper()
	common := newShared(t)
	var mu sync.Mutex
	outcomes := map[trialSpec]*outcome{}
	var running errgroup.Group
	for _, w := range all {
		c := w.cell(t)
		running.Go(func() error {
			o, err := runCell(t, c, common)
			mu.Lock()
			defer mu.Unlock()
			outcomes[w] = o
			return err
		})
	}
	if err := running.Wait(); err != nil {
		t.Fatal(err)
	}
	return outcomes
}

func (w trialSpec) cell(t *testing.T) *cell {
	t.Helper()
	found, err := FindFor(w.scenario, []workloads.Path{findPath(t, w.path)})
	if err != nil {
		t.Fatal(err)
	}
	p := newPlan(t, nil)
	p.DownAfter = time.Second
	p.Hold = p.DownAfter + 2*failoverMargin // servers that share a machine with other tests are slow to fail over
	c := p.cell(found[0], findPath(t, w.path))
	c.load.Rate = min(c.load.Rate, max(untimedRate, c.scenario.Needs.Rate))
	if c.scenario.Timed { // its rate serves only precision, and can swamp a cold JVM
		c.load.Rate = min(c.load.Rate, untimedRate)
	}
	return c
}

// runCell repeats a trial until it is conclusive. The usual cause is overload, so each
// attempt takes more slots, and the last ones run alone.
func runCell(t *testing.T, c *cell, common *shared) (*outcome, error) {
	for attempt := range maxAttempts {
		o, err := runAttempt(t, c, common, c.weight()+attempt*parallelTrials/2)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", c.label(), err)
		}
		if o.trial.Inconclusive == "" {
			return o, nil
		}
		t.Logf("%s is inconclusive: %s", c.label(), o.trial.Inconclusive)
	}
	return nil, fmt.Errorf("%s: %d trials were inconclusive", c.label(), maxAttempts)
}

// runAttempt runs one trial. The ledger's guarantees do not depend on timing, so violating
// them is an error even in an inconclusive trial.
func runAttempt(t *testing.T, c *cell, common *shared, weight int) (*outcome, error) {
	slots := int64(min(weight, parallelTrials))
	if err := trialSlots.Acquire(t.Context(), slots); err != nil {
		return nil, err
	}
	defer trialSlots.Release(slots)
	o, err := c.run(t.Context(), common, false)
	if err != nil {
		return o, err
	}
	if n := o.trial.Events; n[results.LostCharge] > 0 && !c.scenario.Needs.LedgerReplica ||
		c.path.Guarded() && n[results.RecordedTwice] > 0 {
		return o, fmt.Errorf("safety violation: %v", n)
	}
	return o, nil
}

// newShared starts a ledger for the test.
func newShared(t *testing.T) *shared { return newSharedWith(t, process.Provider{}) }

// newSharedWith is like newShared, with the given provider.
func newSharedWith(t *testing.T, p process.Provider) *shared {
	t.Helper()
	common, err := startShared(t.Context(), p, env.Spec{Ledger: true})
	processtest.SkipIfMissing(t, err)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := common.close(); err != nil {
			t.Error(err)
		}
	})
	return common
}

func TestCrash_WaitNeedsReplica(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	w := trialSpec{"crash-unreplicated", "setnx-wait"}
	o := runTrials(t, w)[w]
	if n := o.trial.Events[results.DoubleGrant] + o.trial.Events[results.RecordedTwice]; n > 0 {
		t.Errorf("%d double grants and charges", n)
	}
	// The promoted replica grants nothing until Sentinel has made the old primary its replica.
	write, outage := o.trial.Times[results.FirstWrite], o.trial.Times[results.Outage]
	if write == 0 || outage < write+int64(time.Second) || o.trial.OutageOpen || o.trial.Unreplicated == 0 {
		t.Errorf("first write after %v, outage %v (open: %v), %d unreplicated; want an outage that ends much later",
			time.Duration(write), time.Duration(outage), o.trial.OutageOpen, o.trial.Unreplicated)
	}
}

func TestCrash_Times(t *testing.T) {
	envtest.Long(t)
	w := trialSpec{steadyName, "setnx"}
	o := runTrials(t, w)[w]
	write, outage := time.Duration(o.trial.Times[results.FirstWrite]), time.Duration(o.trial.Times[results.Outage])
	if downAfter := w.cell(t).downAfter; write < downAfter/2 || outage < write/2 || o.trial.OutageOpen {
		t.Errorf("first write after %v, outage %v (open: %v); want both to last about down-after (%v) or longer",
			write, outage, o.trial.OutageOpen, downAfter)
	}
	if o.trial.HeldAtFault == 0 {
		t.Error("no lock was held at the crash")
	}
	for _, client := range env.Clients {
		if !slices.ContainsFunc(o.ops.Ops, func(op history.Op) bool {
			return op.Client == client && op.Acquire.Result == history.Held
		}) {
			t.Errorf("the %s client never found a lock held", client)
		}
	}
}

// With more replicas than it needs, wait-residual still kills all that acknowledged.
func TestWaitResidual_ThreeReplicas(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := trialSpec{"wait-residual", "setnx-wait"}.cell(t)
	c.plan.Replicas = 3
	o, err := runCell(t, c, newShared(t))
	if err != nil {
		t.Fatal(err)
	}
	o.expect(t, events{results.LostGrant: some, results.RecordedTwice: some})
}

func TestRun_ProviderFails(t *testing.T) {
	dir, err := store.Failovers.Create(t.TempDir() + "/run")
	if err != nil {
		t.Fatal(err)
	}
	record, err := Run(t.Context(), newPlan(t, nil), failingProvider{}, dir, nil, func(experiment.Progress) {})
	if err == nil || record != nil {
		t.Errorf("got %v, want an error and no record", err)
	}
}

type failingProvider struct{}

func (failingProvider) Start(context.Context, env.Spec) (*env.Stack, error) {
	return nil, os.ErrPermission
}

// victimDirEnv makes the test binary act as a driver that is killed in mid-trial, with a
// paused server and a black-holed proxy.
const victimDirEnv = "FAILOVER_TEST_VICTIM_IN"

func runVictim(dir string) {
	ctx := context.Background()
	fail := func(err error) {
		if err != nil {
			_ = json.NewEncoder(os.Stdout).Encode(err.Error())
			os.Exit(1)
		}
	}
	stack, err := process.Provider{Dir: dir}.Start(ctx, env.Spec{Replicas: 1, Sentinels: 1, Network: true})
	fail(err)
	fail(stack.Network.Set(ctx, env.Route{From: replicaOne, To: "primary"}, blackHole))
	fail(stack.Faults.Pause("primary"))
	path, err := workloads.Find("null")
	fail(err)
	holder, err := client.StartHolder(ctx, path, stack, client.Options{})
	fail(err)
	pids := []int{holder.PID}
	for _, n := range stack.Nodes {
		pids = append(pids, n.PID)
	}
	fail(json.NewEncoder(os.Stdout).Encode(pids))
	select {}
}

func TestTrial_DriverKilled(t *testing.T) {
	processtest.Start(t, env.Spec{}) // skips the test if the servers are not installed
	c := exec.Command(os.Args[0])
	c.Env = append(os.Environ(), victimDirEnv+"="+t.TempDir())
	out, err := c.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := c.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = c.Process.Kill()
		_ = c.Wait()
	}()
	var pids []int
	if err := json.NewDecoder(out).Decode(&pids); err != nil {
		t.Fatal(err)
	}
	if err := c.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	for _, pid := range pids {
		envtest.Eventually(t, "the driver's children exit", func() error { return envtest.CheckExited(pid) })
	}
}

func TestCrash_ShortHold(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	long := trialSpec{steadyName, "idempotent"}.cell(t)
	long.plan.Rate, long.plan.Hold = 50, 5*time.Millisecond
	c := long.plan.cell(long.scenario, long.path)
	o, err := runCell(t, c, newShared(t))
	if err != nil {
		t.Fatal(err)
	}
	o.expect(t, events{results.RecordedTwice: none})
	if outage := time.Duration(o.trial.Times[results.Outage]); outage < c.downAfter/2 || o.trial.OutageOpen {
		t.Errorf("outage = %v, open %v; want a whole failover", outage, o.trial.OutageOpen)
	}
	if limit := int64(c.load.Rate * long.load.Hold.Seconds() / 4); o.trial.HeldAtFault > limit {
		t.Errorf("%d locks held at the crash, want at most %d", o.trial.HeldAtFault, limit)
	}
}
