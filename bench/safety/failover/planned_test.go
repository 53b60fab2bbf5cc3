package failover

import (
	"testing"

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

// A planned failover records the same times as a crash, and counts its lost locks.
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
				want[results.LostGrant], want[results.DoubleGrant], want[results.RecordedTwice] = some, some, some
			}
			o.expect(t, want)
			checkPlannedFailover(t, o)
		})
	}
}

func checkPlannedFailover(t *testing.T, o *outcome) {
	t.Helper()
	for _, m := range results.Timings {
		if o.trial.Times[m] <= 0 {
			t.Errorf("no time recorded for %s", m)
		}
	}
	if _, counted := o.trial.Events[results.LostGrant]; !counted || o.trial.HeldAtFault == 0 {
		t.Errorf("lost locks checked = %v, held = %d; want true and some", counted, o.trial.HeldAtFault)
	}
	if o.trial.FalseFailovers != 0 {
		t.Errorf("got %d false failovers, want 0", o.trial.FalseFailovers)
	}
	if o.grants(0, o.ops.FaultNS) == 0 {
		t.Error("no grants before the failover")
	}
}
