package results

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// PathLabel names the path with its options, sorted:
// setnx-wait:round-trips=2.
func (s Scenario) PathLabel() string { return Path{Path: s.Path, Options: s.Options}.Name() }

// ID names the scenario as --scenario does: "partition:min-replicas".
func (s Scenario) ID() string {
	if s.Variant == "" {
		return s.Scenario
	}
	return s.Scenario + ":" + s.Variant
}

// JobsPerS is the rate of new orders. Both clients request each order.
func (s Scenario) JobsPerS() float64 { return s.RatePerS / 2 }

// Label is ID for running text: "partition, min-replicas".
func (s Scenario) Label() string { return strings.Replace(s.ID(), ":", ", ", 1) }

// Label names the scenario and its variant. If the record has it with several
// settings, the label also has those that differ: "crash-steady, down-after 500ms".
// Entries with the same label differ only in their path, and in settings that
// depend on the path's lock service.
func (f *Failover) Label(s Scenario) string {
	parts := []string{s.Label()}
	for i, setting := range s.settings() {
		if setting.followsHold && len(f.Plan.HoldsNS) == 0 {
			continue // derived from the other settings
		}
		if slices.ContainsFunc(f.Scenarios, func(other Scenario) bool {
			return other.Label() == s.Label() && other.Service == s.Service && other.settings()[i] != setting
		}) {
			parts = append(parts, setting.name+" "+setting.value)
		}
	}
	return strings.Join(parts, ", ")
}

// setting is a parameter that can differ between entries of the same scenario.
type setting struct {
	name, value string
	set         bool // not 0
	followsHold bool
}

// DownAfterName is the display name of Scenario.DownAfterNS.
func DownAfterName(cluster bool) string {
	if cluster {
		return "node timeout"
	}
	return "down-after"
}

// settings returns the scenario's parameters in a fixed order.
func (s Scenario) settings() []setting {
	duration := func(name string, ns int64, followsHold bool) setting {
		return setting{name, time.Duration(ns).String(), ns != 0, followsHold}
	}
	return []setting{
		{name: "replicas", value: fmt.Sprint(s.Replicas), set: s.Replicas != 0},
		duration(DownAfterName(s.Cluster), s.DownAfterNS, false),
		duration("replica RTT", s.ReplicaRTTNS, false),
		{name: "rate", value: fmt.Sprintf("%.6g/s", s.RatePerS), set: s.RatePerS != 0},
		duration("hold", s.HoldNS, true),
		duration("second after", s.SecondClientDelayNS, true),
	}
}

// HistoryDir is the directory of the histories, inside the directory of the record.
const HistoryDir = "histories"

// HistoryName returns the file of one trial's history, relative to the directory of
// the record and with forward slashes. Each group of settings has its own names.
func (s Scenario) HistoryName(trial int) string {
	parts := []string{strings.Replace(s.ID(), ":", ".", 1), s.PathLabel()}
	for _, t := range s.settings() {
		if t.set {
			parts = append(parts, fileNamePart(t))
		}
	}
	return fmt.Sprintf("%s/%s.%d.jsonl.gz", HistoryDir, safeName(strings.Join(parts, ".")), trial)
}

// fileNamePart returns a setting as part of a file name: replica-rtt=1ms.
func fileNamePart(t setting) string {
	name := strings.ToLower(strings.ReplaceAll(t.name, " ", "-"))
	return name + "=" + strings.NewReplacer("/s", "", "µ", "u").Replace(t.value)
}

// Count is the number of trials in all scenarios, including inconclusive ones.
func (f *Failover) Count() (n int) {
	for _, s := range f.Scenarios {
		n += len(s.Runs)
	}
	return n
}

// Inconclusive counts the scenarios that ran but have no conclusive trial.
func (f *Failover) Inconclusive() (n int) {
	for _, s := range f.Scenarios {
		if len(s.Runs) > 0 && len(s.Conclusive()) == 0 {
			n++
		}
	}
	return n
}

// Conclusive returns the conclusive trials.
func (s Scenario) Conclusive() []Trial {
	var trials []Trial
	for _, t := range s.Runs {
		if t.Inconclusive == "" {
			trials = append(trials, t)
		}
	}
	return trials
}

// EventSum returns the field that has the sum for an event.
func (s *Scenario) EventSum(event Event) *int64 {
	return map[Event]*int64{
		DoubleGrant: &s.DoubleGrants, DuplicateCharge: &s.DuplicateCharges, LostCharge: &s.LostCharges,
		RepeatedToken:  &s.RepeatedTokens,
		FalseRejection: &s.FalseRejections, OrphanedLock: &s.OrphanedLocks, LostGrant: &s.LostGrants,
		OutlivedLease: &s.OutlivedLeases,
		DuplicateCall: &s.DuplicateCalls,
	}[event]
}

// CorruptedLedger reports whether the trial left a duplicate or a lost charge.
func (t Trial) CorruptedLedger() bool { return t.Events[DuplicateCharge]+t.Events[LostCharge] > 0 }

// Durations returns a timing's values in the conclusive trials, sorted, in nanoseconds.
func (s Scenario) Durations(m Timing) (all []int64) {
	for _, t := range s.Conclusive() {
		if ns, ok := t.Times[m]; ok {
			all = append(all, ns)
		}
	}
	slices.Sort(all)
	return all
}

// Title returns the timing's display name.
func (m Timing) Title() string { return strings.ReplaceAll(string(m), "_", " ") }
