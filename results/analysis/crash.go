package analysis

import (
	"math"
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

	// FirstWriteNS is the recovery time of the servers, and FirstGrantNS that of the clients.
	// Both are medians since the crash, or 0 if there was no recovery.
	FirstWriteNS int64 `json:"first_write_ns,omitempty"`
	FirstGrantNS int64 `json:"first_grant_ns,omitempty"`

	OutageNS    int64 `json:"outage_ns"` // median of the longest time without a grant
	OutageMinNS int64 `json:"outage_min_ns"`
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
			JobsPerS: s.JobsPerS(), HoldNS: s.HoldNS,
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
	outages := s.Durations(results.Outage)
	c.Trials = len(trials)
	c.FirstWriteNS, c.FirstGrantNS = s.Times[results.FirstWrite].MedianNS, s.Times[results.FirstGrant].MedianNS
	c.OutageNS, c.OutageOpen = s.Times[results.Outage].MedianNS, s.Times[results.Outage].LowerBound
	c.OutageMinNS, c.OutageMaxNS = outages[0], outages[len(outages)-1]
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
	if n := s.Proportions[event].Total; n > 0 {
		return new(float64(*s.EventSum(event)) / float64(n))
	}
	return nil
}

// CrashEstimate is the effect of a crash on the baseline, scaled to another load.
//
// By Little's law, rate × hold locks are held at any time. A lock is orphaned if its
// release falls into the outage, which makes rate × min(hold, outage).
type CrashEstimate struct {
	OutageNS int64   `json:"outage_ns"` // measured, not scaled
	Held     float64 `json:"held_locks"`
	Orphaned float64 `json:"orphaned_locks"`
	// Checks are the measurements that the rule was compared with, and MaxError
	// is its largest relative error in them.
	Checks   []Crash `json:"checked_against"`
	MaxError float64 `json:"max_error_ratio"`
}

// maxRuleError is how far the rule may be from a measurement and still be used.
const maxRuleError = 0.5

// EstimateCrash scales the baseline's crashes to a rate and a hold time. It returns
// nil unless the rule fits the nearest measured hold time on each side, at
// every measured rate. It uses only the setup of the baseline's first crash.
func EstimateCrash(crashes []Crash, jobsPerS float64, holdNS int64) *CrashEstimate {
	crashes = slices.DeleteFunc(slices.Clone(crashes), func(c Crash) bool {
		return c.Path != results.Baseline || c.OutageOpen || c.Orphaned == nil
	})
	var below, above *Crash
	for _, c := range crashes {
		if c.CrashSetup != crashes[0].CrashSetup {
			continue
		}
		if c.HoldNS <= holdNS && (below == nil || c.HoldNS > below.HoldNS) {
			below = &c
		}
		if c.HoldNS >= holdNS && (above == nil || c.HoldNS < above.HoldNS) {
			above = &c
		}
	}
	if below == nil || above == nil || jobsPerS <= 0 {
		return nil
	}
	e := &CrashEstimate{OutageNS: above.OutageNS}
	for _, c := range crashes {
		if c.CrashSetup != above.CrashSetup || c.HoldNS < below.HoldNS || c.HoldNS > above.HoldNS {
			continue
		}
		e.Checks = append(e.Checks, c)
		held, orphaned := crashRule(c.JobsPerS, c.HoldNS, c.OutageNS)
		e.MaxError = max(e.MaxError, math.Abs(held/c.Held-1), math.Abs(orphaned / *c.Orphaned - 1))
	}
	if math.IsNaN(e.MaxError) || e.MaxError > maxRuleError {
		return nil
	}
	e.Held, e.Orphaned = crashRule(jobsPerS, holdNS, e.OutageNS)
	return e
}

func crashRule(jobsPerS float64, holdNS, outageNS int64) (held, orphaned float64) {
	return jobsPerS * float64(holdNS) / 1e9, jobsPerS * float64(min(holdNS, outageNS)) / 1e9
}
