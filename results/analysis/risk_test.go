package analysis

import (
	"math"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestRiskOf_ScalesEachStratum(t *testing.T) {
	service := results.Service{
		PlannedFailoversPerYear: 4,
		Traffic:                 results.Traffic{RatePerS: 1000, DuplicateRatio: 0.02, SlowRatio: 0.5},
	}
	trial := func(duplicated, slow int64) results.Trial {
		return results.Trial{Strata: []results.StratumCounts{
			{Stratum: results.Stratum{Duplicated: true}, RatePerS: 100, ChargedTwice: duplicated, Failed: 10},
			{Stratum: results.Stratum{Slow: true}, RatePerS: 49, ChargedTwice: slow},
		}}
	}
	spoiled := trial(1000, 0)
	spoiled.Inconclusive = "overloaded"
	r := RiskOf(results.Scenario{
		Class: results.ClassPlannedFailover, Runs: []results.Trial{trial(0, 0), trial(10, 0), trial(20, 3), spoiled},
	}, service)
	for name, c := range map[string]struct{ got, want float64 }{
		"trials": {float64(r.Trials), 3}, "harmful trials": {float64(r.Harmful), 2},
		"mildest": {r.Twice.Low, 0}, "mean": {r.Twice.Mean, 11}, "worst": {r.Twice.High, 32},
		"slow": {r.Slow(), 10}, "failed": {r.Failed.Mean, 1}, "a year": {Yearly(r, r).High, 256},
	} {
		if math.Abs(c.got-c.want) > 1e-9 {
			t.Errorf("%s = %v, want %v", name, c.got, c.want)
		}
	}
}

func TestMaxChance(t *testing.T) {
	for n, want := range map[int]float64{1: 0.95, 5: 0.451, 300: 0.01} { // the last is the rule of three
		if got := MaxChance(n); math.Abs(got-want) > 0.001 {
			t.Errorf("MaxChance(%d) = %v, want %v", n, got, want)
		}
	}
}

func TestRecommend(t *testing.T) {
	candidate := func(path string, commits float64, harm results.Event) Candidate {
		return Candidate{
			Path: path, Work: results.Work{Commits: &commits},
			Safety: SafetyOf(path, resultstest.Failover(path, resultstest.Events{harm: 1})),
		}
	}
	all := []Candidate{
		candidate("today", 1, results.RecordedTwice), candidate("guard", 1, results.ChargedTwice),
		candidate("costly", 2, results.DoubleGrant), candidate("cheap", 1.02, results.DoubleGrant),
		candidate("as cheap", 0.99, results.DoubleGrant),
	}
	for _, c := range []struct {
		candidates []Candidate
		service    results.Service
		want       string
	}{
		{all, results.Service{}, "cheap"},
		{all, results.Service{DatabaseOnly: true}, "guard"},
		{all[2:], results.Service{}, "costly"},
		{all[:2], results.Service{}, ""},
	} {
		if got := Recommend(c.candidates, c.service.Harms()...); got != c.want {
			t.Errorf("%v: got %q, want %q", c.service.Harms(), got, c.want)
		}
	}
}
