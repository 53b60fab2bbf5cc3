package latency

import "testing"

func TestCapacity_JoinStates(t *testing.T) {
	step := func(outcome SLOOutcome, cause Bottleneck, second bool) Step {
		check := SLOCheck{RatePerS: 1000, Outcome: outcome, Reconnected: second}
		return Step{SLOCheck: check, Bottleneck: cause, Transient: cause == BottleneckNoise}
	}
	miss := step(SLOMissed, BottleneckReplica, true)
	for name, c := range map[string]struct {
		first      Step
		wantSecond bool
	}{
		"met at first":          {step(SLOMet, "", false), true},
		"noise that has passed": {step(SLOInconclusive, BottleneckNoise, false), true},
		"the machine's limit":   {step(SLOInconclusive, BottleneckMachine, false), false},
		"missed in both states": {step(SLOMissed, BottleneckPool, false), false},
	} {
		capacity := Capacity{Lock: Ladder{c.first}, Nagle: Ladder{miss}}
		if capacity.JoinStates(); len(capacity.Lock) != 1 || capacity.Lock[0].Reconnected != c.wantSecond {
			t.Errorf("%s: got %+v, want the step of the second state = %t", name, capacity.Lock, c.wantSecond)
		}
	}
}
