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
			median := Median(values)
			s.Times[timing] = results.Median{N: len(values), MedianNS: round(median), LowerBound: Median(longest) > median}
		}
	}
}

// SteadyScenario is the crash under a steady load.
const SteadyScenario = "crash-steady"
