package safety

import (
	"math"
	"slices"

	"lockcost/results"
	"lockcost/results/stats"
)

// SummarizeFailover computes each scenario's totals and timings from its trials. It is
// idempotent.
func SummarizeFailover(f *Failover) {
	for i := range f.Scenarios {
		summarizeScenario(&f.Scenarios[i])
	}
}

func summarizeScenario(s *Scenario) {
	conclusive := s.Conclusive()
	s.Trials, s.Inconclusive = len(s.Runs), len(s.Runs)-len(conclusive)
	for _, event := range Events {
		sum := s.EventSum(event)
		*sum = 0
		for _, t := range conclusive {
			*sum += t.Events[event]
		}
	}
	summarizeTimes(s, conclusive)
}

func summarizeTimes(s *Scenario, conclusive []Trial) {
	s.Times = map[Timing]Median{}
	for _, timing := range Timings {
		var values, longest []float64 // as measured, and their upper bounds
		for _, t := range conclusive {
			ns, ok := t.Times[timing]
			if !ok {
				continue
			}
			values = append(values, float64(ns))
			longest = append(longest, float64(ns))
			if timing == Outage && t.OutageOpen {
				longest[len(longest)-1] = math.Inf(1)
			}
		}
		if len(values) > 0 {
			median := stats.Median(values)
			s.Times[timing] = Median{N: len(values), MedianNS: stats.Nearest(median), LowerBound: stats.Median(longest) > median}
		}
	}
}

// SteadyScenario is the name of the scenario in which the primary crashes under a steady load.
const SteadyScenario = "crash-steady"

// Crashes returns the timed scenarios that kill one lock server under load and do nothing else. It
// omits untimed ones, whose trials share the CPUs and distort each other's outage.
func Crashes(f *Failover) []*Scenario {
	return slices.DeleteFunc(scenariosByKind(f), func(s *Scenario) bool {
		return !s.Timed || s.Durations(Outage) == nil ||
			!slices.Contains([]string{SteadyScenario, "leader-killed", "node-killed"}, s.ID())
	})
}

// NeedsOperator reports whether a scenario's outage would have lasted until an operator restored a server or
// raised the fencing counter. A counter that is behind the ledger does catch up by itself, but too slowly, because
// it advances by only one token for each grant.
func NeedsOperator(s *Scenario) bool {
	return s.Times[Outage].LowerBound && slices.ContainsFunc(s.Conclusive(), func(t Trial) bool {
		return unpaid(t, BlockedByNoReplica)+unpaid(t, BlockedByStaleToken) > 0
	})
}

// MeanHeld returns the mean number of locks that were held at a scenario's fault.
func MeanHeld(s *Scenario) (mean float64) {
	trials := s.Conclusive()
	for _, trial := range trials {
		mean += float64(trial.HeldAtFault) / float64(len(trials))
	}
	return mean
}

// Blockage is one cause of orders that stayed unpaid after a fault had healed.
type Blockage struct {
	Paths []string // all paths that it happened to
	// TTLNS and RetryNS are the longest lock TTL and retry period in those trials.
	TTLNS, RetryNS int64
}

// BlockageOf collects the paths whose orders stayed unpaid for the given cause in a conclusive trial. If
// there are none, the result's Paths is empty.
func BlockageOf(f *Failover, cause Blocker) (b Blockage) {
	for _, s := range scenariosByKind(f) {
		for _, trial := range s.Conclusive() {
			if unpaid(trial, cause) == 0 {
				continue
			}
			b.TTLNS, b.RetryNS = max(b.TTLNS, s.TTLNS), max(b.RetryNS, trial.Liveness.RetryNS)
			if !slices.Contains(b.Paths, s.PathLabel()) {
				b.Paths = append(b.Paths, s.PathLabel())
			}
		}
	}
	return b
}

func unpaid(trial Trial, cause Blocker) int64 {
	if trial.Liveness == nil {
		return 0
	}
	return trial.Liveness.Unpaid[cause]
}

// scenariosByKind returns the scenarios that have trials, ordered by their path's kind.
func scenariosByKind(records ...*Failover) []*Scenario {
	var all []*Scenario
	for _, f := range records {
		for i := range f.Scenarios {
			if len(f.Scenarios[i].Runs) > 0 {
				all = append(all, &f.Scenarios[i])
			}
		}
	}
	rank := func(s *Scenario) int { return slices.Index(results.Kinds, s.Kind) }
	slices.SortStableFunc(all, func(a, b *Scenario) int { return rank(a) - rank(b) })
	return all
}
