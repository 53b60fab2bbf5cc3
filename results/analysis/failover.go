package analysis

import (
	"math"

	"lockcost/results"
)

// SummarizeFailover computes each scenario's totals, proportions and timings from its
// trials, and the predicted and measured loss of each replication window. It is
// idempotent.
func SummarizeFailover(f *results.Failover) {
	for i := range f.Scenarios {
		summarizeScenario(&f.Scenarios[i])
	}
	for i := range f.Windows {
		w := &f.Windows[i]
		w.PredictedLoss = -math.Expm1(-w.RatePerS * float64(w.Visible.MeanNS) / 1e9)
		w.Measured = measuredLoss(f, *w)
	}
}

func summarizeScenario(s *results.Scenario) {
	conclusive := s.Conclusive()
	s.Trials, s.Inconclusive = len(s.Runs), len(s.Runs)-len(conclusive)
	s.Granted, s.Held, s.Unreplicated, s.Expired, s.FalseFailovers = 0, 0, 0, 0, 0
	s.Errors = map[string]int64{}
	for _, t := range conclusive {
		s.Granted += t.Granted
		s.Held += t.Held
		s.Unreplicated += t.Unreplicated
		s.Expired += t.Expired
		for kind, n := range t.Errors {
			s.Errors[kind] += n
		}
	}
	for _, t := range s.Runs {
		s.FalseFailovers += t.FalseFailovers
	}
	summarizeEvents(s, conclusive)
	summarizeTimes(s, conclusive)
}

// summarizeEvents counts an event only in trials that report it. For example, a
// path without fencing tokens cannot repeat one.
func summarizeEvents(s *results.Scenario, conclusive []results.Trial) {
	s.Proportions = map[results.Event]results.Proportion{}
	for _, event := range results.Events {
		sum, hits, total := int64(0), 0, 0
		for _, t := range conclusive {
			n, reported := t.Events[event]
			if !reported {
				continue
			}
			sum, total = sum+n, total+1
			if n > 0 {
				hits++
			}
		}
		*s.EventSum(event) = sum
		if total > 0 {
			s.Proportions[event] = ProportionOf(hits, total)
		}
	}
}

func summarizeTimes(s *results.Scenario, conclusive []results.Trial) {
	s.Times = map[results.Timing]results.Median{}
	for _, timing := range results.Timings {
		var values, longest []float64 // as measured, and their upper bounds
		for _, t := range conclusive {
			ns, ok := t.Times[timing]
			if !ok {
				continue
			}
			values = append(values, float64(ns))
			longest = append(longest, float64(ns))
			if timing == results.Outage && t.OutageOpen {
				longest[len(longest)-1] = math.Inf(1)
			}
		}
		if len(values) > 0 {
			l := medianInterval(values)
			upper := medianOf(longest)
			l.LowerBound = math.IsInf(upper.center, 1) || upper.bounded && math.IsInf(upper.high, 1)
			s.Times[timing] = l
		}
	}
}

// SteadyScenario is the crash under a steady load. The replication windows predict
// how often it loses a lock.
const SteadyScenario = "crash-steady"

// measuredLoss returns the proportion of plain crash-steady trials that lost a grant under
// the window's conditions, or nil if there are none. A window's rate counts grants, which
// is half a scenario's rate of attempts.
func measuredLoss(f *results.Failover, w results.Window) *results.Proportion {
	hits, total := 0, 0
	for _, s := range f.Scenarios {
		if s.Scenario != SteadyScenario || s.Variant != "" || s.PathLabel() != w.Path ||
			s.ReplicaRTTNS != w.ReplicaRTTNS || !sameRate(s.RatePerS/2, w.RatePerS) {
			continue
		}
		share := s.Proportions[results.LostGrant]
		hits += share.Trials
		total += share.Total
	}
	if total == 0 {
		return nil
	}
	return new(ProportionOf(hits, total))
}

// sameRate ignores the rounding error of a rate that was halved and doubled.
func sameRate(a, b float64) bool { return math.Abs(a-b) <= 1e-6*max(a, b) }
