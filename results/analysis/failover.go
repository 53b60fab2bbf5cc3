package analysis

import (
	"math"

	"lockcost/results"
)

// SummarizeFailover computes each scenario's totals and timings from its trials. It is
// idempotent.
func SummarizeFailover(f *results.Failover) {
	for i := range f.Scenarios {
		summarizeScenario(&f.Scenarios[i])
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
	for _, event := range results.Events {
		sum := s.EventSum(event)
		*sum = 0
		for _, t := range conclusive {
			*sum += t.Events[event]
		}
	}
	summarizeTimes(s, conclusive)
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

// SteadyScenario is the crash under a steady load.
const SteadyScenario = "crash-steady"
