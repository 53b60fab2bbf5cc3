package testbed

import (
	"testing"

	"lockcost/env"
	"lockcost/results/latency"
)

func TestPacing_KeepsToTheJobRateOfTheUsersLedger(t *testing.T) {
	users := servers{plan: DefaultPlan(), Stack: &env.Stack{}}
	for jobRate, want := range map[float64]latency.Effect{1000: latency.EffectCharge, 20: latency.EffectNone} {
		if got := users.pacingConditions(Demands{PaymentRate: jobRate}).Effect; got != want {
			t.Errorf("with %v whole jobs a second, the calibration has the effect %q, want %q", jobRate, got, want)
		}
	}
}
