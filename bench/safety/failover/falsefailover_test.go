package failover

import (
	"context"
	"errors"
	"testing"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/analysis"
)

// shortDownAfter is short enough for a busy machine to cause a false failover.
const shortDownAfter = 500 * time.Millisecond

// shortDownAfterCell returns crash-steady at shortDownAfter, modified by change.
func shortDownAfterCell(t *testing.T, change func(*Scenario)) *cell {
	t.Helper()
	c := trialSpec{steadyName, "setnx"}.cell(t)
	p := *c.plan
	p.DownAfter = shortDownAfter
	s := c.scenario
	change(&s)
	short := p.cell(s, c.path)
	short.load.Rate = c.load.Rate
	return short
}

// stallPrimary pauses the primary, as an overloaded machine would, until a Sentinel starts
// a failover.
func stallPrimary(ctx context.Context, t *trial) error {
	if err := t.stack.Faults.Pause(t.servers.Primary()); err != nil {
		return err
	}
	failed := poll.Until(ctx, shortDownAfter+maxFailover, func() error {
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

// A failover without a fault is counted as false and makes the trial inconclusive. The
// failover that the fault causes is not.
func TestTrial_FalseFailover(t *testing.T) {
	envtest.Long(t)
	common := newShared(t)
	injected := false
	early := shortDownAfterCell(t, func(s *Scenario) {
		s.Before = []step{stallPrimary}
		s.Fault = []step{func(context.Context, *trial) error { injected = true; return nil }}
	})
	first, err := runAttempt(t, early, common, parallelTrials)
	if err != nil {
		t.Fatal(err)
	}
	falseFailovers := first.trial.FalseFailovers
	if falseFailovers == 0 || first.trial.Inconclusive != falseFailover {
		t.Errorf("%d false failovers, inconclusive %q; want some and %q", falseFailovers, first.trial.Inconclusive,
			falseFailover)
	}
	entry := early.entry()
	entry.Runs = append(entry.Runs, first.trial)
	if injected {
		t.Error("the fault was injected after a false failover")
	}

	o, err := runCell(t, shortDownAfterCell(t, func(*Scenario) {}), common)
	if err != nil {
		t.Fatal(err)
	}
	if o.trial.FalseFailovers != 0 || o.trial.Times[results.FirstWrite] == 0 {
		t.Errorf("got %d false failovers, first write after %v; want 0 and a write",
			o.trial.FalseFailovers, time.Duration(o.trial.Times[results.FirstWrite]))
	}
	record := results.Failover{Scenarios: []results.Scenario{entry}}
	record.Scenarios[0].Runs = append(record.Scenarios[0].Runs, o.trial)
	analysis.SummarizeFailover(&record)
	sum := record.Scenarios[0]
	_, checked := sum.Occurrences(results.LostGrant)
	if sum.Inconclusive != 1 || checked > 1 {
		t.Errorf("got %d inconclusive, %d checked for lost locks; want 1 and 1", sum.Inconclusive, checked)
	}
}

func TestTrial_RepeatsInconclusive(t *testing.T) {
	c := trialSpec{"ledger-cut-off", "optimistic"}.cell(t)
	c.scenario.Before = []step{func(context.Context, *trial) error { return inconclusive("never ready") }}
	o, err := c.runConclusive(t.Context(), newShared(t), false)
	if err != nil {
		t.Fatal(err)
	}
	if o.trial.Inconclusive == "" || len(o.trial.Retries) != maxRepeats {
		t.Errorf("inconclusive %q after %q, want a reason and %d repeats", o.trial.Inconclusive, o.trial.Retries, maxRepeats)
	}
}
