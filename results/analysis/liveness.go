package analysis

import (
	"slices"

	"lockcost/results"
)

// Blockage is one cause of orders that stayed unpaid after a fault had healed.
type Blockage struct {
	Cause results.Blocker `json:"cause"`
	Paths []string        `json:"paths"` // all that it happened to
	// Core is false if it happened to these paths only outside the core scenarios.
	// It may then be due to a scenario's settings, such as min-replicas-to-write.
	Core  bool         `json:"core"`
	Worst BlockedTrial `json:"worst_trial"`
}

// BlockedTrial is a count of unpaid orders, with the conditions that it depends on.
type BlockedTrial struct {
	Unpaid   int64   `json:"unpaid"`
	Path     string  `json:"path"`
	Scenario string  `json:"scenario"`
	JobsPerS float64 `json:"jobs_per_s"`
	HoldNS   int64   `json:"hold_ns"`
	TTLNS    int64   `json:"ttl_ns"`
	RetryNS  int64   `json:"retry_ns"`
}

// Blockages returns the causes that occurred, in the order of results.Blockers.
func Blockages(records ...*results.Failover) []Blockage {
	var all []Blockage
	scenarios := scenariosByKind(records)
	for _, cause := range results.Blockers {
		core, other := Blockage{Cause: cause, Core: true}, Blockage{Cause: cause}
		for _, s := range scenarios {
			if s.Core {
				core.add(s)
			}
		}
		for _, s := range scenarios {
			if !slices.Contains(core.Paths, s.PathLabel()) {
				other.add(s)
			}
		}
		all = append(all, core, other)
	}
	return slices.DeleteFunc(all, func(b Blockage) bool { return len(b.Paths) == 0 })
}

func (b *Blockage) add(s *results.Scenario) {
	for _, trial := range s.Conclusive() {
		n := unpaid(trial, b.Cause)
		if n > 0 && !slices.Contains(b.Paths, s.PathLabel()) {
			b.Paths = append(b.Paths, s.PathLabel())
		}
		if n > b.Worst.Unpaid {
			b.Worst = BlockedTrial{
				Unpaid: n, Path: s.PathLabel(), Scenario: s.ID(),
				JobsPerS: s.JobsPerS(), HoldNS: s.HoldNS, TTLNS: s.TTLNS, RetryNS: trial.Liveness.RetryNS,
			}
		}
	}
}

func unpaid(trial results.Trial, cause results.Blocker) int64 {
	if trial.Liveness == nil {
		return 0
	}
	return trial.Liveness.Unpaid[cause]
}
