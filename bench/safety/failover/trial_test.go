package failover

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	"golang.org/x/sync/semaphore"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/judge"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/poll"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
	"lockcost/results/safety"
)

func TestMain(m *testing.M) {
	reexec.Main(append(Subprocesses(), proxy.Worker())...)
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
	var cells []*cell
	for _, w := range all { // before any trial starts, because this may skip the test
		cells = append(cells, newCell(t, w.scenario, w.path))
	}
	common := newShared(t, "")
	var mu sync.Mutex
	outcomes := map[trialSpec]*outcome{}
	var running errgroup.Group
	for i, w := range all {
		running.Go(func() error {
			o, err := runCell(t, cells[i], common)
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

// newCell returns a cell for a trial. It skips the test if the path's servers or library are missing.
func newCell(t *testing.T, scenario, path string) *cell {
	t.Helper()
	p := newPlan(t, nil)
	p.DownAfter = time.Second
	p.Hold = p.DownAfter + 2*failoverMargin // servers that share a machine with other tests are slow to fail over
	c := cellOf(t, p, scenario, path)
	if client := c.path.Client(); client != nil {
		if _, err := client.InstallDir(); err != nil {
			envtest.Missing(t, err)
		}
	}
	for service := range c.path.Needs(p.settings()).Services {
		processtest.Program(t, service.Program)
	}
	c.load.Rate = min(c.load.Rate, max(untimedRate, c.scenario.Needs.Rate))
	if c.scenario.Timed { // its rate serves only precision, and can swamp a cold JVM
		c.load.Rate = min(c.load.Rate, untimedRate)
	}
	return c
}

// mustRun is runCell for the test's own goroutine.
func mustRun(t *testing.T, c *cell, common *sharedServers) *outcome {
	t.Helper()
	o, err := runCell(t, c, common)
	if err != nil {
		t.Fatal(err)
	}
	return o
}

// runCell repeats a trial until it is conclusive. The usual cause is overload, so each
// attempt takes more slots, and the last ones run alone.
func runCell(t *testing.T, c *cell, common *sharedServers) (*outcome, error) {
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
func runAttempt(t *testing.T, c *cell, common *sharedServers, weight int) (*outcome, error) {
	slots := int64(min(weight, parallelTrials))
	if err := trialSlots.Acquire(t.Context(), slots); err != nil {
		return nil, err
	}
	defer trialSlots.Release(slots)
	o, err := c.run(t.Context(), common, false)
	if err != nil {
		return o, err
	}
	if n := o.trial.Events; n[safety.LostCharge] > 0 && !c.scenario.Needs.LedgerReplica ||
		c.path.Guarded() && n[safety.RecordedTwice] > 0 {
		return o, fmt.Errorf("safety violation: %v", n)
	}
	return o, nil
}

// newShared starts a ledger for the test. Its trials run redisServer, or with "" the installed one.
func newShared(t *testing.T, redisServer string) *sharedServers {
	t.Helper()
	common, err := startShared(t.Context(), process.Backend{RedisServer: redisServer}, env.Spec{Ledger: true})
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
	o := mustRun(t, newCell(t, "crash-unreplicated", "setnx-wait"), newShared(t, ""))
	if n := o.trial.Events[safety.DoubleGrant] + o.trial.Events[safety.RecordedTwice]; n > 0 {
		t.Errorf("%d double grants and charges", n)
	}
	// The promoted replica has no replica of its own, and nothing but an operator gives it one.
	entry := safety.Scenario{Runs: []safety.Trial{o.trial}}
	if !safety.CellOf(&entry).NoReplica || !o.trial.OutageOpen || o.count(history.Unreplicated) == 0 {
		t.Errorf("liveness %+v, outage open: %v, %d unreplicated; want refusals until a replica is restored",
			o.trial.Liveness, o.trial.OutageOpen, o.count(history.Unreplicated))
	}
}

// Jobs that pay and then fail in the ledger are paid again by their retries, whatever the lock does.
func TestCrash_HarmWithOtherCause(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := newCell(t, steadyName, "setnx")
	c.scenario.Needs.LedgerProxy = true
	// No lock is granted just before the crash, so none is lost.
	c.scenario.Before = []step{setProxy(reset), wait(time.Second), heal, blockWrites}
	o, err := runAttempt(t, c, newShared(t, ""), 1)
	if err != nil {
		t.Fatal(err)
	}
	if o.trial.Events[safety.ChargedTwice] == 0 || !strings.Contains(o.trial.Inconclusive, "ledger-") {
		t.Errorf("events %v, inconclusive %q; want double charges that are blamed on the ledger",
			o.trial.Events, o.trial.Inconclusive)
	}
}

// blockWrites makes the primary reject writes, and waits until its replica has all earlier ones.
func blockWrites(ctx context.Context, t *trial) error {
	admin := t.servers.Redis(t.servers.Primary())
	return errors.Join(admin.ConfigSet(ctx, "min-replicas-to-write", "9").Err(), wait(replicationLag)(ctx, t))
}

func TestCrash_Times(t *testing.T) {
	envtest.Long(t)
	c := newCell(t, steadyName, "setnx")
	o := mustRun(t, c, newShared(t, ""))
	write, outage := time.Duration(o.trial.Times[safety.FirstWrite]), time.Duration(o.trial.Times[safety.Outage])
	if write < c.downAfter/2 || outage < write/2 || o.trial.OutageOpen {
		t.Errorf("first write after %v, outage %v (open: %v); want both to last about down-after (%v) or longer",
			write, outage, o.trial.OutageOpen, c.downAfter)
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
	envtest.Weekly(t)
	c := newCell(t, "wait-residual", "setnx-wait")
	c.plan.Replicas = 3
	o := mustRun(t, c, newShared(t, ""))
	o.expect(t, events{safety.LostGrant: some, safety.RecordedTwice: some})
}

func TestRun_ProviderFails(t *testing.T) {
	dir, err := safety.Failovers.Create(t.TempDir() + "/run")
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

func TestCrash_ShortHold(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	long := newCell(t, steadyName, "idempotent")
	long.plan.Rate, long.plan.Hold = 50, 5*time.Millisecond
	c := long.plan.cell(long.scenario, long.path)
	o := mustRun(t, c, newShared(t, ""))
	o.expect(t, events{safety.RecordedTwice: none})
	if outage := time.Duration(o.trial.Times[safety.Outage]); outage < c.downAfter/2 || o.trial.OutageOpen {
		t.Errorf("outage = %v, open %v; want a whole failover", outage, o.trial.OutageOpen)
	}
	if limit := int64(c.load.Rate * long.load.Hold.Seconds() / 4); o.trial.HeldAtFault > limit {
		t.Errorf("%d locks held at the crash, want at most %d", o.trial.HeldAtFault, limit)
	}
}

// count returns how many acquisitions had a result, without the retries.
func (o *outcome) count(result string) int64 {
	return history.Count(history.WithoutRetries(o.ops.Ops), result)
}

// stallPrimary pauses the primary, as an overloaded machine would, until a Sentinel starts
// a failover.
func stallPrimary(ctx context.Context, t *trial) error {
	if err := t.stack.Faults.Pause(t.servers.Primary()); err != nil {
		return err
	}
	failed := poll.Until(ctx, t.cell.downAfter+maxFailover, func() error {
		if n, _ := t.topology.Failovers(ctx); n == 0 {
			return errors.New("no Sentinel began a failover")
		}
		return nil
	})
	if err := t.stack.Faults.Resume(t.servers.Primary()); err != nil {
		return err
	}
	if failed != nil {
		return inconclusive("%v", failed)
	}
	return nil
}

// A failover without a fault makes the trial inconclusive.
func TestTrial_FalseFailover(t *testing.T) {
	envtest.Long(t)
	c := newCell(t, steadyName, "setnx")
	c.scenario.Before = []step{stallPrimary}
	o, err := runAttempt(t, c, newShared(t, ""), parallelTrials)
	if err != nil {
		t.Fatal(err)
	}
	if o.trial.Inconclusive != falseFailover || o.ops.FaultNS != judge.NoFault {
		t.Errorf("inconclusive %q, fault at %d; want %q and no fault", o.trial.Inconclusive, o.ops.FaultNS, falseFailover)
	}
}

func TestTrial_RepeatsInconclusive(t *testing.T) {
	c := newCell(t, "ledger-cut-off", "optimistic")
	attempts := 0
	c.scenario.Before = []step{func(context.Context, *trial) error {
		attempts++
		return inconclusive("never ready")
	}}
	o, err := c.runConclusive(t.Context(), newShared(t, ""), false)
	if err != nil {
		t.Fatal(err)
	}
	if o.trial.Inconclusive == "" || attempts != 1+maxRepeats {
		t.Errorf("inconclusive %q after %d attempts, want a reason and %d", o.trial.Inconclusive, attempts, 1+maxRepeats)
	}
}
