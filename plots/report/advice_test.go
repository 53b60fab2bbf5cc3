package report

import (
	"slices"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestAdvice_InDatabase(t *testing.T) {
	a, b := guarded("a"), guarded("b")
	run := func(c costs) Source { return runSource(measured(loopback, c)) }
	cheapA := costs{"a": 50, "b": 200}

	unsafe := failoverSource(resultstest.Failover("a", resultstest.Events{results.RecordedTwice: 1}))
	untested := guarded("a")
	untested.failover.Scenarios = untested.failover.Scenarios[1:]
	blocking := guarded("a")
	blocking.failover.Scenarios[0].Runs[0].Liveness = &results.Liveness{
		Unpaid: map[results.Blocker]int64{results.BlockedByStaleToken: 20},
	}
	saturated := run(cheapA)
	saturated.run.Paths[1].Runs[0].Verdict = results.Saturated
	acquireOnly := runSource(measured(results.Conditions{RatePerS: 1000, Effect: results.EffectNone}, cheapA))
	twoNetworks := runSource(measured(remote, costs{"a": 1050, "b": 210}), measured(loopback, cheapA))

	for name, c := range map[string]struct {
		sources  []Source
		want     []string
		wantText string
	}{
		"cheapest":         {[]Source{run(cheapA), a, b}, []string{"a"}, "(1,000 jobs/s, loopback): a +50 ± 10 µs"},
		"overlap":          {[]Source{run(costs{"a": 50, "b": 65}), a, b}, []string{"a", "b"}, "overlap"},
		"includes zero":    {[]Source{run(costs{"a": 3}), a}, []string{"a"}, "The cost of a is not resolved"},
		"duplicate charge": {[]Source{run(cheapA), unsafe, b}, []string{"b"}, "**duplicate charge**"},
		"untested class":   {[]Source{run(cheapA), untested, b}, []string{"b"}, "fault classes are untested"},
		"saturated":        {[]Source{saturated, a, b}, []string{"b"}, "| inconclusive |"},
		"two networks":     {[]Source{twoNetworks, a, b}, []string{"b"}, "| +200 ± 10 µs | +210 ± 10 µs |"},
		"two runs":         {[]Source{run(costs{"b": 200}), run(costs{"a": 5}), a, b}, []string{"b"}, "conditions: a."},
		"acquire only":     {[]Source{acquireOnly, a, b}, []string{"a", "b"}, "Not ranked"},
		"no costs":         {[]Source{a}, []string{"a"}, "`lockcost run --paths setnx,a`"},
		"no trials":        {[]Source{run(cheapA)}, nil, "`lockcost failover --paths setnx,a,b`"},
		"needs operator":   {[]Source{blocking}, []string{"a"}, "But if the token counter falls back"},
		"lockless":         {[]Source{a, guarded("optimistic")}, []string{"a"}, "may not need a lock"},
		"nothing":          {nil, nil, "`lockcost run`"},
	} {
		t.Run(name, func(t *testing.T) {
			r := Make(c.sources, Options{})
			if got := r.Advice.InDatabase.Paths; !slices.Equal(got, c.want) {
				t.Errorf("recommends %q, want %q", got, c.want)
			}
			if got := markdownOf(t, r); !strings.Contains(got, c.wantText) {
				t.Errorf("got\n%s\nwant it to contain %q", got, c.wantText)
			}
			pageOf(t, r)
		})
	}
}

func TestAdvice_BaselineIsCheapest(t *testing.T) {
	run := runSource(measured(loopback, costs{"b": 200}))
	baseline := results.Comparisons(run.run.Paths)[0].Baseline().Name()
	r := Make([]Source{run, guarded(baseline), guarded("b")}, Options{})
	if got := r.Advice.InDatabase.Paths; !slices.Equal(got, []string{baseline}) {
		t.Errorf("recommends %q, want the baseline, %s", got, baseline)
	}
}

func TestAdvice_Outside(t *testing.T) {
	r := Make([]Source{guarded("a"), failoverSource(resultstest.Failover("b", nil))}, Options{})
	if got := r.Advice.Outside.Paths; len(got) > 0 {
		t.Errorf("recommends %q, want no path", got)
	}
	resultstest.Golden(t, "outside.md.txt", markdownOf(t, r))
}

func TestAdvice_DifferentLedgers(t *testing.T) {
	on := func(ledger string, c costs) Source {
		s := runSource(measured(loopback, c))
		s.run.Environment.Servers = []results.Server{{Name: "ledger", Kind: ledger}}
		return s
	}
	postgres := on("PostgreSQL", costs{"a": 300, "b": 200})
	r := Make([]Source{postgres, on("MariaDB", costs{"a": 5, "b": 400}), guarded("a"), guarded("b")}, Options{})
	if got := r.Advice.InDatabase.Paths; !slices.Equal(got, []string{"b"}) {
		t.Errorf("recommends %q, want b, the cheaper one on the first ledger", got)
	}
	resultstest.Golden(t, "two-ledgers.md.txt", markdownOf(t, r))
	resultstest.Golden(t, "postgres-untested.md.txt", markdownOf(t, Make([]Source{postgres}, Options{})))
}
