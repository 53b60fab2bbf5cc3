package analysis

import (
	"math"
	"slices"

	"lockcost/results"
)

// Risk is what one kind of event does to a service. Its counts are orders for each event,
// scaled to the service's traffic.
type Risk struct {
	Class   results.FaultClass `json:"class"`
	PerYear float64            `json:"events_per_year"` // as the user assumes
	Trials  int                `json:"trials"`          // conclusive ones
	Harmful int                `json:"harmful_trials"`  // those in which Twice was above 0

	Twice  Range `json:"twice"` // charged twice, or recorded twice if the effect is only in the database
	Failed Range `json:"failed"`
	// Strata has the terms of Twice.Mean.
	Strata []StratumRisk `json:"strata"`

	OutageNS int64 `json:"outage_ns"` // median of the longest time without a grant
	// OutageOpen means that trials ended during the outage, so it and Failed are lower bounds.
	OutageOpen bool `json:"outage_open,omitempty"`
}

// Range describes a count over trials.
type Range struct {
	Low  float64 `json:"low"`
	Mean float64 `json:"mean"`
	High float64 `json:"high"`
}

func rangeOf(values []float64) Range {
	r := Range{Low: slices.Min(values), High: slices.Max(values)}
	for _, v := range values {
		r.Mean += v / float64(len(values))
	}
	return r
}

// StratumRisk is one kind of orders in a Risk.
type StratumRisk struct {
	results.Stratum
	Counted         float64 `json:"counted"` // mean of the trials, not scaled
	TrialRatePerS   float64 `json:"trial_rate_per_s"`
	ServiceRatePerS float64 `json:"service_rate_per_s"`
}

// Scaled returns the orders for each event in the service.
func (s StratumRisk) Scaled() float64 { return s.Counted * s.ServiceRatePerS / s.TrialRatePerS }

// RiskOf scales the summarized trials of a scenario with the service's traffic.
func RiskOf(s results.Scenario, service results.Service) Risk {
	trials := s.Conclusive()
	r := Risk{Class: s.Class, PerYear: service.PlannedFailoversPerYear, Trials: len(trials)}
	if s.Class == results.ClassCrash {
		r.PerYear = service.CrashesPerYear
	}
	if r.Trials == 0 {
		return r
	}
	r.OutageNS, r.OutageOpen = s.Times[results.Outage].MedianNS, s.Times[results.Outage].LowerBound
	twice, failed := make([]float64, r.Trials), make([]float64, r.Trials)
	for n, first := range trials[0].Strata {
		stratum := StratumRisk{
			Stratum: first.Stratum, TrialRatePerS: first.RatePerS, ServiceRatePerS: service.Rate(first.Stratum),
		}
		scale := stratum.ServiceRatePerS / stratum.TrialRatePerS
		for i, trial := range trials {
			counts := trial.Strata[n]
			counted := counts.ChargedTwice
			if service.DatabaseOnly {
				counted = counts.RecordedTwice
			}
			stratum.Counted += float64(counted) / float64(r.Trials)
			twice[i] += float64(counted) * scale
			failed[i] += float64(counts.Failed) * scale
		}
		r.Strata = append(r.Strata, stratum)
	}
	r.Twice, r.Failed = rangeOf(twice), rangeOf(failed)
	r.Harmful = len(slices.DeleteFunc(twice, func(n float64) bool { return n == 0 }))
	return r
}

// Slow returns the part of Twice.Mean that is due to slow payments.
func (r Risk) Slow() (orders float64) {
	for _, s := range r.Strata {
		if s.Slow {
			orders += s.Scaled()
		}
	}
	return orders
}

// MaxChance is the upper 95 % confidence bound on the chance that an event does harm, if none
// of n trials did. The orders of one trial share one failover, so only trials count.
func MaxChance(n int) float64 { return 1 - math.Pow(0.05, 1/float64(n)) }

// Yearly returns the orders a year that are charged twice: from every event as in its mildest
// trial to every event as in its worst.
func Yearly(risks ...Risk) (sum Range) {
	for _, r := range risks {
		sum.Low += r.PerYear * r.Twice.Low
		sum.Mean += r.PerYear * r.Twice.Mean
		sum.High += r.PerYear * r.Twice.High
	}
	return sum
}
