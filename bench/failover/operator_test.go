package failover

import (
	"context"
	"strings"
	"testing"

	"lockcost/bench/internal/history"
	"lockcost/env/envtest"
	"lockcost/results"
)

// manualCell is the scenario manual, changed.
func manualCell(t *testing.T, change func(*Scenario)) *cell {
	t.Helper()
	c := trialSpec{"manual", "setnx"}.cell(t)
	change(&c.scenario)
	return c
}

// An ordered failover has the times that a crash has, and the grants that it
// loses are counted: here those of a while in which nothing was replicated.
func TestManual_TimesAndLostGrants(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t)
	for name, c := range map[string]*cell{
		"replicated": manualCell(t, func(*Scenario) {}),
		"unreplicated": manualCell(t, func(s *Scenario) {
			s.Needs.Network = true
			s.Before = []step{stallReplication(replicas)}
		}),
	} {
		t.Run(name, func(t *testing.T) {
			o, err := runCell(t, c, common)
			if err != nil {
				t.Fatal(err)
			}
			want := events{results.LostCharge: none}
			if name == "unreplicated" {
				want[results.LostGrant], want[results.DoubleGrant], want[results.DuplicateCharge] = some, some, some
			}
			o.expect(t, want)
			checkPlannedFailover(t, o)
		})
	}
}

func checkPlannedFailover(t *testing.T, o *outcome) {
	t.Helper()
	for _, m := range []results.Timing{
		results.Elected, results.Promoted, results.FirstWrite, results.Announced,
		results.FirstGrant, results.FirstGrantA, results.FirstGrantB, results.Outage,
	} {
		if o.trial.Times[m] <= 0 {
			t.Errorf("nothing is known of when it came to this: %s", m)
		}
	}
	if _, counted := o.trial.Events[results.LostGrant]; !counted || o.trial.Metrics["held_at_promotion"] == 0 {
		t.Errorf("lost grants were counted: %v, of %d locks that were held", counted, o.trial.Metrics["held_at_promotion"])
	}
	if o.trial.FalseFailovers != 0 {
		t.Errorf("%d failovers are called false, and it was ordered", o.trial.FalseFailovers)
	}
	written, announced := o.ops.FaultNS+o.trial.Times[results.FirstWrite], o.ops.FaultNS+o.trial.Times[results.Announced]
	before, between := int64(0), int64(0)
	for _, op := range o.ops.Ops {
		a := op.Acquire
		switch {
		case a.Result != history.Granted:
		case a.ReturnedNS < o.ops.FaultNS:
			before++
		case a.InvokedNS > written && a.ReturnedNS < announced && op.Release != nil && op.Release.InvokedNS > announced:
			between++
		}
	}
	if before == 0 {
		t.Error("it was not under load")
	}
	// Until clients are told, the old primary grants what the new one does not
	// know. Whoever connects anew in that time may be led to the new one.
	if lost := o.trial.Events[results.LostGrant]; lost < between/2 {
		t.Errorf("%d lost grants, and %d were granted between the promotion and the news of it", lost, between)
	}
}

// Of two replicas the one with priority 0 is never promoted, although it has
// all that was written, and the other one lacks some of it.
func TestCrash_SkipsPriority0(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t)
	c := trialSpec{"crash-unreplicated:two-replicas", "setnx"}.cell(t)
	// Sentinel prefers the replica with the larger offset, and among equals
	// the smaller run id: so the one to be passed over is ahead.
	c.scenario.Before = []step{
		forbidPromotion(replicaTwo), stallReplication(firstReplica), requireMarker(secondReplica, true),
	}
	c.scenario.After = []step{awaitFailover, func(_ context.Context, t *trial) error {
		t.evidence.Notef("promoted %s", t.topology.Leader())
		return nil
	}}
	o, err := runCell(t, c, common)
	if err != nil {
		t.Fatal(err)
	}
	if o.trial.Reason != "promoted "+replicaOne {
		t.Errorf("%q, want %s alone", o.trial.Reason, replicaOne)
	}
	o.expect(t, events{results.LostGrant: some, results.DoubleGrant: some})
}

// Nor is it promoted by order: the Sentinel refuses, the trial says why, and
// the load is none the worse for it.
func TestManual_RefusesPriority0(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := manualCell(t, func(s *Scenario) { s.Before = []step{forbidPromotion(replicaOne)} })
	o, err := c.run(t.Context(), newShared(t), false)
	if err == nil || !strings.Contains(err.Error(), "SENTINEL FAILOVER") || !strings.Contains(err.Error(), "NOGOODSLAVE") {
		t.Fatalf("got %v, want Sentinel's refusal", err)
	}
	if _, announced := o.trial.Times[results.Announced]; announced || o.trial.FalseFailovers != 0 {
		t.Errorf("somebody was promoted: %v, %d false failovers", o.trial.Times, o.trial.FalseFailovers)
	}
	if o.trial.Granted == 0 || len(o.trial.Errors) > 0 {
		t.Errorf("granted %d, errors %v", o.trial.Granted, o.trial.Errors)
	}
}
