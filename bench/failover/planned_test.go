package failover

import (
	"context"
	"regexp"
	"testing"

	"lockcost/bench/internal/history"
	"lockcost/env/envtest"
	"lockcost/results"
)

// manualCell returns the scenario "manual", modified by change.
func manualCell(t *testing.T, change func(*Scenario)) *cell {
	t.Helper()
	c := trialSpec{"manual", "setnx"}.cell(t)
	change(&c.scenario)
	return c
}

// A planned failover records the same stages as a crash, and counts its lost locks.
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
			t.Errorf("no time recorded for %s", m)
		}
	}
	if _, counted := o.trial.Events[results.LostGrant]; !counted || o.trial.Metrics["held_at_promotion"] == 0 {
		t.Errorf("lost locks checked = %v, held = %d; want true and some", counted, o.trial.Metrics["held_at_promotion"])
	}
	if o.trial.FalseFailovers != 0 {
		t.Errorf("got %d false failovers, want 0", o.trial.FalseFailovers)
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
		t.Error("no grants before the failover")
	}
	// Until the announcement, the old primary grants locks that the new one lacks. New
	// connections may already reach the new one.
	if lost := o.trial.Events[results.LostGrant]; lost < between/2 {
		t.Errorf("got %d lost locks, want at least half of the %d granted between promotion and announcement", lost, between)
	}
}

// A replica with priority 0 is never promoted, even if it has the highest offset.
func TestCrash_SkipsPriority0(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	common := newShared(t)
	c := trialSpec{"crash-unreplicated:two-replicas", "setnx"}.cell(t)
	// Sentinel prefers the higher offset, so put the replica with priority 0 ahead.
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
		t.Errorf("got %q, want promoted %s", o.trial.Reason, replicaOne)
	}
	o.expect(t, events{results.LostGrant: some, results.DoubleGrant: some})
}

// SENTINEL FAILOVER fails if the only replica has priority 0. The trial reports why, and
// the load is unaffected.
func TestManual_RefusesPriority0(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := manualCell(t, func(s *Scenario) { s.Before = []step{forbidPromotion(replicaOne)} })
	o, err := runAttempt(t, c, newShared(t), parallelTrials)
	want := regexp.MustCompile(`SENTINEL FAILOVER on \S+: NOGOODSLAVE `)
	if err == nil || !want.MatchString(err.Error()) {
		t.Fatalf("got %v, want a match for %q", err, want)
	}
	if _, announced := o.trial.Times[results.Announced]; announced || o.trial.FalseFailovers != 0 {
		t.Errorf("unexpected promotion: %v, %d false failovers", o.trial.Times, o.trial.FalseFailovers)
	}
	if o.trial.Granted == 0 || len(o.trial.Errors) > 0 {
		t.Errorf("got %d grants and errors %v, want grants and no errors", o.trial.Granted, o.trial.Errors)
	}
}
