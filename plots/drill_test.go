package plots

import (
	"testing"

	"lockcost/results/safety"
)

// A remedy may lose as many locks as the plain lock does, so only the harm tells their panels apart.
func TestDrillOutcome(t *testing.T) {
	for want, events := range map[string]map[safety.Event]int64{
		"30 charged twice · 30 locks lost, 50 at risk": {safety.LostGrant: 30, safety.ChargedTwice: 30},
		"0 charged twice, 0 recorded twice · 1 lock lost, 50 at risk": {
			safety.LostGrant: 1, safety.ChargedTwice: 0, safety.RecordedTwice: 0,
		},
	} {
		if got := drillOutcome(safety.DrillPath{AtRisk: 50, Events: events}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
