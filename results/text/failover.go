package text

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// WriteFailover writes the safety matrix and the effects on availability. With
// details, it also writes each scenario. The record must be summarized.
func WriteFailover(w io.Writer, f *results.Failover, details bool) error {
	header := Section{Lead: []string{FailoverHeadline(f)}}
	if f.Interrupted {
		header.Lead = append(header.Lead, "INTERRUPTED: only the finished trials are shown.")
	}
	for _, s := range f.Scenarios {
		if len(s.Runs) > 0 && len(s.Conclusive()) == 0 {
			header.Notes = append(header.Notes, fmt.Sprintf("%s: no conclusive trial of %s.", s.PathLabel(), s.ID()))
		}
	}
	matrix := analysis.SafetyMatrix(f)
	sections := []Section{header, CompactSafety(matrix), duplicates(matrix)}
	sections = append(sections, CrashTables(analysis.Crashes(f))...)
	blockages := analysis.Blockages(f)
	if !details { // each cause once, from the core scenarios if they show it
		blockages = slices.CompactFunc(blockages, func(a, b analysis.Blockage) bool { return a.Cause == b.Cause })
	}
	sections = append(sections, Blockages(blockages))
	if details {
		sections = append(sections, scenarios(f)...)
	}
	return Write(w, sections)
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
	return JoinNonEmpty(" · ", units.Count(f.Plan.Trials, "trial")+" per scenario",
		strings.Join(results.Versions(f.Environment.Servers), ", "), replicas)
}

// duplicates sets the duplicates inside the ledger beside those outside it.
func duplicates(matrix []analysis.Safety) Section {
	t := Section{
		Title: "Orders affected in all trials (the faults are scripted: do not rank paths by these counts)",
		Rows:  [][]string{{"path", "trials", "duplicate charge", "duplicate provider call"}},
	}
	for _, s := range matrix {
		if s.Trials > 0 {
			charges, calls := units.Rate(float64(s.DuplicateCharges)), units.Rate(float64(s.DuplicateCalls))
			t.Rows = append(t.Rows, []string{s.Path, fmt.Sprint(s.Trials), charges, calls})
		}
	}
	return t
}

// scenarios has a section for each scenario, and one for the replication windows.
func scenarios(f *results.Failover) []Section {
	sections := []Section{{Lead: []string{
		"3/3: it happened in all three trials. Events that are not listed were not seen.",
		"Times are medians, and count from the fault.",
	}}}
	var labels []string
	for _, s := range f.Scenarios {
		if label := f.Label(s); len(s.Runs) > 0 && !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
	}
	for _, label := range labels {
		sections = append(sections, scenario(f, label))
	}
	return append(sections, windows(f.Windows), Section{Title: "Not run", Notes: f.Plan.NotRun},
		Section{Title: "Notes", Notes: append(singleHostNote(f.Plan.Env), f.Environment.Notes...)})
}

// scenario shows the events and times of each path in one scenario.
func scenario(f *results.Failover, label string) Section {
	section := Section{Title: label}
	reason := "" // only the first reason; failover.json has the others
	for _, s := range f.Scenarios {
		if f.Label(s) != label || len(s.Runs) == 0 {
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
		if share := s.Proportions[event]; share.Trials > 0 {
			texts = append(texts, fmt.Sprintf("%s %d/%d", event.Title(), share.Trials, share.Total))
		}
	}
	if texts == nil {
		texts = []string{fmt.Sprintf("no anomaly in %s", units.Count(s.Trials-s.Inconclusive, "trial"))}
	}
	if s.Inconclusive > 0 {
		texts = append(texts, fmt.Sprintf("%d inconclusive", s.Inconclusive))
	}
	return texts
}

func timings(s results.Scenario) (texts []string) {
	for _, timing := range results.Timings {
		if level, ok := s.Times[timing]; ok && timing != results.FirstGrantA && timing != results.FirstGrantB {
			median := results.Median{MedianNS: level.MedianNS, LowerBound: level.LowerBound}
			texts = append(texts, timing.Title()+" "+Median(median))
		}
	}
	return texts
}

// windows shows how long a granted lock is missing on the replica.
func windows(all []results.Window) Section {
	rows := [][]string{{"path", "replica RTT", "grants/s", "mean", "P99", "expected loss", "seen"}}
	for _, w := range all {
		rtt := time.Duration(w.ReplicaRTTNS).String()
		row := []string{w.Path, rtt, units.Rate(w.RatePerS), absent, absent, absent, absent}
		if w.Visible.Count > 0 {
			row[3], row[5] = units.Duration(w.Visible.MeanNS), shortPercent(w.PredictedLoss)+" %"
		}
		if ns, ok := w.Visible.At(results.P99); ok {
			row[4] = units.Duration(ns)
		}
		if w.Measured != nil {
			row[6] = Proportion(*w.Measured)
		}
		rows = append(rows, row)
	}
	return Section{Title: "Replication window: from a grant until the replica has the lock", Rows: rows}
}
