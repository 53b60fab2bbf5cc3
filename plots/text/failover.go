package text

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// WriteFailover writes the safety matrix and the effects on availability. With details, or
// if there are too few scenarios to fill the matrix, it also writes each scenario. The record
// must be summarized.
func WriteFailover(w io.Writer, f *results.Failover, details bool) error {
	header := Section{Lead: []string{FailoverHeadline(f)}, Notes: extraReplicas(f)}
	if f.Interrupted {
		header.Lead = append(header.Lead, "INTERRUPTED: only the finished trials are shown.")
	}
	for _, s := range f.Scenarios {
		if len(s.Runs) > 0 && len(s.Conclusive()) == 0 {
			header.Notes = append(header.Notes, fmt.Sprintf("%s: no conclusive trial of %s.", s.PathLabel(), s.ID()))
		}
	}
	matrix := analysis.SafetyMatrix(f)
	safety := CompactSafety(matrix)
	safety.Notes = append(safety.Notes, duplicates(matrix)...)
	sections := append([]Section{header, safety}, CrashTables(analysis.Crashes(f))...)
	sections = append(sections, Blockages(analysis.Blockages(f)))
	const few = 3
	if labels := scenarioLabels(f); details || len(labels) <= few {
		sections = append(sections, scenarios(f, labels)...)
	}
	if details {
		sections = append(sections, Section{Title: "Not run", Notes: f.Plan.NotRun},
			Section{Title: "Notes", Notes: append(singleHostNote(f.Plan.Env), f.Environment.Notes...)})
	}
	return Write(w, sections)
}

// extraReplicas names the scenarios that ran with more replicas than were requested.
func extraReplicas(f *results.Failover) []string {
	var ids []string
	for _, s := range f.Scenarios {
		if s.Replicas > f.Plan.Replicas && !slices.Contains(ids, s.ID()) {
			ids = append(ids, s.ID())
		}
	}
	if ids == nil {
		return nil
	}
	return []string{"These scenarios need two replicas, and got them: " + strings.Join(ids, ", ") + "."}
}

// FailoverHeadline names the trials and the servers. It does not quote the record's
// topology, because scenarios differ in their number of replicas.
func FailoverHeadline(f *results.Failover) string {
	var counts []string
	for _, s := range f.Scenarios {
		if s.Replicas > 0 {
			counts = append(counts, fmt.Sprint(s.Replicas))
		}
	}
	slices.Sort(counts)
	replicas := ""
	if counts != nil {
		replicas = "replicas: " + List(slices.Compact(counts), "or")
	}
	if f.Plan.Cluster {
		replicas = "Redis Cluster, all locks on the faulty shard · " + replicas
	}
	return JoinNonEmpty(" · ", units.Count(f.Plan.Trials, "trial")+" per scenario",
		strings.Join(results.Versions(f.Environment.Servers), ", "), replicas)
}

// duplicates counts the affected orders of each path, inside and outside the ledger.
func duplicates(matrix []analysis.Safety) []string {
	var charges, calls []string
	var total int64
	for _, s := range matrix {
		if s.Trials > 0 {
			charges = append(charges, s.Path+" "+units.Int(s.DuplicateCharges))
			calls = append(calls, s.Path+" "+units.Int(s.DuplicateCalls))
			total += s.DuplicateCharges + s.DuplicateCalls
		}
	}
	if total == 0 {
		return nil
	}
	return []string{
		"Orders with a duplicate charge: " + strings.Join(charges, "; ") + ".",
		"With a duplicate provider call: " + strings.Join(calls, "; ") +
			". The faults are scripted: do not rank paths by these counts.",
	}
}

// scenarioLabels lists the scenarios that have a trial.
func scenarioLabels(f *results.Failover) (labels []string) {
	for _, s := range f.Scenarios {
		if label := s.Label(); len(s.Runs) > 0 && !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
	}
	return labels
}

// scenarios has a section for each scenario.
func scenarios(f *results.Failover, labels []string) []Section {
	sections := []Section{{Lead: []string{
		"1/3: it happened in one of three trials. Events that are not listed were not seen.",
		"First write: from the fault until the servers accept writes again. Times are medians.",
	}}}
	for _, label := range labels {
		sections = append(sections, scenario(f, label))
	}
	return sections
}

// scenario shows the events and times of each path in one scenario.
func scenario(f *results.Failover, label string) Section {
	section := Section{Title: label}
	reason := "" // only the first reason; failover.json has the others
	for _, s := range f.Scenarios {
		if s.Label() != label || len(s.Runs) == 0 {
			continue
		}
		section.Title = strings.TrimSuffix(label+": "+s.Summary, ": ")
		section.Notes = append(section.Notes, s.PathLabel()+": "+strings.Join(eventCounts(s), ", "))
		if medians := timings(s); medians != nil {
			section.Notes[len(section.Notes)-1] += "; " + strings.Join(medians, ", ")
		}
		inconclusive := ""
		for _, trial := range s.Runs {
			inconclusive, reason = cmp.Or(inconclusive, trial.Inconclusive), cmp.Or(reason, trial.Reason)
		}
		if inconclusive != "" {
			section.Notes = append(section.Notes, s.PathLabel()+", inconclusive: "+inconclusive)
		}
	}
	if reason != "" {
		section.Notes = append(section.Notes, "Server message: "+reason)
	}
	return section
}

// eventCounts lists the events that occurred in a scenario.
func eventCounts(s results.Scenario) (texts []string) {
	for _, event := range results.Events {
		if happened, checked := s.Occurrences(event); happened > 0 {
			texts = append(texts, fmt.Sprintf("%s %d/%d", event.Title(), happened, checked))
		}
	}
	if texts == nil && s.Trials > s.Inconclusive {
		texts = []string{fmt.Sprintf("no anomaly in %s", units.Count(s.Trials-s.Inconclusive, "trial"))}
	}
	if s.Inconclusive > 0 {
		texts = append(texts, fmt.Sprintf("%d inconclusive", s.Inconclusive))
	}
	return texts
}

func timings(s results.Scenario) (texts []string) {
	for _, timing := range results.Timings {
		if median, ok := s.Times[timing]; ok {
			value := units.Duration(median.MedianNS)
			if median.LowerBound {
				value = "≥ " + value
			}
			texts = append(texts, timing.Title()+" "+value)
		}
	}
	return texts
}
