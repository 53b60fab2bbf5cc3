package history

import "testing"

// A holder leaves its critical section when it is notified of a lost lock, or when the
// step in progress returns.
func TestOverlaps_NotifiedHolder(t *testing.T) {
	op := func(charge *Step, notified int64) Op {
		return Op{
			Client: "first", Order: 1, TTLNS: 10, NotifiedNS: notified,
			Acquire: Step{InvokedNS: 0, ReturnedNS: 1, Result: Granted},
			Read:    &Step{InvokedNS: 2, ReturnedNS: 3, Result: Unpaid}, Charge: charge,
			Release: &Step{InvokedNS: 50, ReturnedNS: 51, Result: Lost},
		}
	}
	second := Op{
		Client: "second", Order: 1, TTLNS: 10,
		Acquire: Step{InvokedNS: 20, ReturnedNS: 21, Result: Granted},
		Release: &Step{InvokedNS: 30, ReturnedNS: 31, Result: Released},
	}
	for name, c := range map[string]struct {
		first    Op
		outlived int64
	}{
		"never notified":                      {op(nil, 0), 1},
		"notified before":                     {op(nil, 9), 0},
		"notified before, and aborted":        {op(&Step{InvokedNS: 40, ReturnedNS: 40, Result: Lost}, 9), 0},
		"notified before, with a charge sent": {op(&Step{InvokedNS: 8, ReturnedNS: 25, Result: Charged}, 9), 1},
		"notified after the second grant":     {op(nil, 25), 1},
	} {
		got := Overlaps([]Op{c.first, second})
		if got.DoubleGrants != 0 || got.OutlivedLeases != c.outlived {
			t.Errorf("%s: %+v, want %d outlived", name, got, c.outlived)
		}
	}
	aborted := op(&Step{InvokedNS: 40, ReturnedNS: 40, Result: Lost}, 9)
	if kinds := Errors([]Op{aborted}); len(kinds) != 0 {
		t.Errorf("errors of an aborted charge = %v, want none", kinds)
	}
}
