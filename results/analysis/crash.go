package analysis

import (
	"slices"

	"lockcost/results"
)

// crashScenarios kill one lock server under load and do nothing else.
var crashScenarios = []string{SteadyScenario, "leader-killed", "node-killed"}

// CrashSetup is what a crash's effects depend on, apart from the path and the load.
type CrashSetup struct {
	Replicas     int   `json:"replicas"`
	ReplicaRTTNS int64 `json:"replica_rtt_ns"`
	DownAfterNS  int64 `json:"down_after_ns"`
	TTLNS        int64 `json:"ttl_ns"`
	Cluster      bool  `json:"cluster,omitempty"` // see results.Scenario
}

// Crash is the measured effect of killing one lock server under load.
type Crash struct {
	Path string `json:"path"`
	CrashSetup
	JobsPerS float64 `json:"jobs_per_s"`
	HoldNS   int64   `json:"hold_ns"`
	Trials   int     `json:"trials"`

	OutageNS    int64 `json:"outage_ns"` // median of the longest time without a grant
	OutageMaxNS int64 `json:"outage_max_ns"`
	// OutageOpen means that trials ended during the outage, so OutageNS is a lower bound.
	OutageOpen bool `json:"outage_open"`
	// NeedsOperator means that the open outage would not have ended by itself.
	NeedsOperator bool     `json:"needs_operator"`
	Held          float64  `json:"held_locks"`     // at the crash, and so at risk; mean
	Orphaned      *float64 `json:"orphaned_locks"` // mean; nil if no trial could count them
	Lost          *float64 `json:"lost_locks"`     // still held, but missing on the new primary; likewise
}

// Crashes returns an entry for each path, setup and load, with the trials of all records.
// It uses only timed trials, because trials that share the CPUs distort each other's outage.
func Crashes(records ...*results.Failover) []Crash {
	var all []Crash
	trials := map[Crash][]results.Trial{}
	for _, s := range scenariosByKind(records) {
		if !s.Timed || !slices.Contains(crashScenarios, s.ID()) || s.Durations(results.Outage) == nil {
			continue
		}
		c := Crash{
			Path: s.PathLabel(), CrashSetup: CrashSetup{s.Replicas, s.ReplicaRTTNS, s.DownAfterNS, s.TTLNS, s.Cluster},
			JobsPerS: s.RatePerS, HoldNS: s.HoldNS,
		}
		if trials[c] == nil {
			all = append(all, c)
		}
		trials[c] = append(trials[c], s.Conclusive()...)
	}
	for i, c := range all {
		all[i].measure(trials[c])
	}
	return all
}

func (c *Crash) measure(trials []results.Trial) {
	s := &results.Scenario{Runs: trials}
	summarizeScenario(s)
	c.Trials = len(trials)
	c.OutageNS, c.OutageOpen = s.Times[results.Outage].MedianNS, s.Times[results.Outage].LowerBound
	c.OutageMaxNS = slices.Max(s.Durations(results.Outage))
	c.Orphaned, c.Lost = meanOf(s, results.OrphanedLock), meanOf(s, results.LostGrant)
	for _, trial := range trials {
		c.Held += float64(trial.HeldAtFault) / float64(len(trials))
		for _, cause := range results.Blockers {
			if c.OutageOpen && cause.NeedsOperator() && unpaid(trial, cause) > 0 {
				c.NeedsOperator = true
			}
		}
	}
}

// meanOf returns an event's mean count in the trials that report it, or nil if none does.
func meanOf(s *results.Scenario, event results.Event) *float64 {
	if _, n := s.Occurrences(event); n > 0 {
		return new(float64(*s.EventSum(event)) / float64(n))
	}
	return nil
}
