package analysis

import (
	"testing"

	"lockcost/results/latency"
	"lockcost/results/stats"
)

func TestChangeOf_ClaimsOnlyWhatTheIntervalsShow(t *testing.T) {
	cell := func(lowNS, ns, highNS int64) Cell {
		interval := &stats.Interval{LowNS: lowNS, HighNS: highNS}
		return Cell{Latency: latency.Latency{ValueNS: ns, LowNS: ns, Interval: interval}}
	}
	from, bound, overloaded := cell(2e6, 3e6, 4e6), cell(8e6, 9e6, 9e6), cell(8e6, 9e6, 9e6)
	bound.Latency.LowerBound, overloaded.Problem = true, &Problem{Kind: Overloaded}
	for name, c := range map[string]struct {
		to   Cell
		want *Change
	}{
		"slower":        {cell(5e6, 6e6, 7e6), &Change{3e6, true}},
		"faster":        {cell(1e6, 1e6, 1.5e6), &Change{-2e6, true}},
		"overlapping":   {cell(3.9e6, 6e6, 7e6), &Change{3e6, false}},
		"a lower bound": {bound, nil},
		"overloaded":    {overloaded, nil},
		"withheld":      {Cell{}, nil},
	} {
		if got := ChangeOf(from, c.to, false); (got == nil) != (c.want == nil) || got != nil && *got != *c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
	if got := ChangeOf(cell(1e6, 1e6, 1e6), cell(1.005e6, 1.005e6, 1.005e6), false); got.Resolved {
		t.Errorf("got %+v, want no claim below the resolution", got)
	}
}
