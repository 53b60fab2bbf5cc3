package analysis

import (
	"slices"

	"lockcost/results"
)

// Blockage is one cause of orders that stayed unpaid after a fault had healed.
type Blockage struct {
	Cause results.Blocker `json:"cause"`
	Paths []string        `json:"paths"` // all that it happened to
	// TTLNS and RetryNS are the longest lock TTL and retry period in those trials.
	TTLNS   int64 `json:"ttl_ns"`
	RetryNS int64 `json:"retry_ns"`
}

// Blockages returns the causes that occurred, in the order of results.Blockers.
func Blockages(records ...*results.Failover) (all []Blockage) {
	scenarios := scenariosByKind(records)
	for _, cause := range results.Blockers {
		b := Blockage{Cause: cause}
		for _, s := range scenarios {
			b.add(s)
		}
		if len(b.Paths) > 0 {
			all = append(all, b)
		}
	}
	return all
}

func (b *Blockage) add(s *results.Scenario) {
	for _, trial := range s.Conclusive() {
		if unpaid(trial, b.Cause) == 0 {
			continue
		}
		b.TTLNS, b.RetryNS = max(b.TTLNS, s.TTLNS), max(b.RetryNS, trial.Liveness.RetryNS)
		if !slices.Contains(b.Paths, s.PathLabel()) {
			b.Paths = append(b.Paths, s.PathLabel())
		}
	}
}

func unpaid(trial results.Trial, cause results.Blocker) int64 {
	if trial.Liveness == nil {
		return 0
	}
	return trial.Liveness.Unpaid[cause]
}
