package text

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/units"
)

// WriteDetails writes all tables and notes of a summarized record.
func WriteDetails(w io.Writer, r *results.Record) error {
	sections := []Section{runHeader(r)}
	for _, c := range results.Comparisons(r.Paths) {
		sections = append(sections,
			Section{Lead: []string{"== " + Conditions(r.Plan, c.Conditions)}},
			latencies(c, "Acquire latency", results.SpanAcquire, results.SpanAcquireIntended),
			latencies(c, "Job latency", results.SpanJob, results.SpanJobIntended),
			outcomes(c), work(c))
	}
	return Write(w, append(sections, Section{Title: "Not run", Notes: r.Plan.NotRun},
		Section{Title: "Notes", Notes: notes(r)}))
}

const timeLayout = "2006-01-02 15:04 UTC"

func runHeader(r *results.Record) Section {
	plan, job := r.Plan, "acquire and release only"
	if plan.Effect == results.EffectCharge {
		job = "charging an order under the lock"
	}
	rate := units.Rate(plan.RatePerS) + "/s"
	if plan.Utilizations != nil {
		rate = "a rate for each utilization"
	}
	lead := []string{fmt.Sprintf("%s: %s, %s (%s arrivals) for %v per path and round, %s%s",
		r.StartedAt.UTC().Format(timeLayout), job,
		rate, plan.Arrivals, time.Duration(plan.DurationNS), units.Count(plan.Rounds, "round"),
		contention(plan))}
	if drivers := plan.Drivers(); drivers != "" {
		lead = append(lead, "Sharded: "+drivers)
	}
	lead = append(lead, JoinNonEmpty("; ", r.Environment.Topology, r.Environment.TLS, Durability(r.Plan, r.Paths)))
	if r.Interrupted {
		lead = append(lead, "INTERRUPTED: partial results.")
	}
	return Section{Lead: lead}
}

// contention explains why operations wait for each other's locks.
func contention(plan results.Plan) string {
	text := ""
	add := func(set bool, format string, value any) {
		if set {
			text += fmt.Sprintf(format, value)
		}
	}
	add(plan.Keys > 0, "; %s", units.Count(plan.Keys, "hot key"))
	add(plan.Keys > 0 && plan.HotShare < 1, " for %s of the jobs", units.Percent(plan.HotShare))
	add(plan.HoldNS > 0, "; each payment takes %v", time.Duration(plan.HoldNS))
	add(plan.AcquireTimeoutNS > 0, "; acquire timeout %v", time.Duration(plan.AcquireTimeoutNS))
	return text
}

// Durability describes the servers' fsync settings, or returns "" if they are unknown.
func Durability(plan results.Plan, paths []results.Path) string {
	var parts []string
	if level := plan.Durability; level != "" {
		parts = append(parts, "durability "+level)
	}
	if commits := ledgerCommits(paths); commits != "" {
		parts = append(parts, "ledger commits "+commits)
	}
	return strings.Join(parts, ", ")
}

// latencies has a row for each path and percentile.
func latencies(c results.Comparison, title string, span, intended results.SpanName) Section {
	rows := [][]string{{"path", "", "all rounds", "typical round", "from intended start", "difference"}}
	for _, p := range c.Paths {
		name := p.Name()
		for _, at := range []results.Percentile{results.P50, results.P99, results.P999} {
			l, ok := p.Summary[span][at]
			if !ok || !p.Measures(span) {
				continue
			}
			pooled, typical := Latency(l), absent
			if l.Bound() == results.UpperBound {
				pooled = units.Duration(l.LowNS) + " to " + units.Duration(l.ValueNS)
			}
			if l.TypicalNS > 0 {
				typical = units.Duration(l.TypicalNS)
			}
			rows = append(rows, []string{name, at.Title(), pooled, typical, Latency(p.Summary[intended][at]),
				Cost(p.Cost[span][at])})
			name = ""
		}
	}
	return Section{Title: title, Rows: rows}
}

func outcomes(c results.Comparison) Section {
	rows := [][]string{{"path", "rounds", "operations", "granted", "held", "errors", "excluded", "refusal P50"}}
	for _, p := range c.Paths {
		o := analysis.CountOutcomes(p)
		row := []string{p.Name(), Verdict(*p)}
		for _, n := range []int64{o.Offered, o.Granted, o.Held, o.Errors, o.Excluded} {
			row = append(row, units.Int(n))
		}
		rows = append(rows, append(row, Latency(p.Summary[results.SpanRefused][results.P50])))
	}
	return Section{Title: "Outcomes", Rows: dropEmptyColumns(rows)}
}

func work(c results.Comparison) Section {
	count := func(n *float64) string {
		if n == nil {
			return absent
		}
		return fmt.Sprintf("%.0f", *n)
	}
	rows := [][]string{{"path", "lock is in", "Redis round trips", "replica round trips", "ledger round trips", "commits"}}
	for _, p := range c.Subjects() {
		w := analysis.WorkOf(*p)
		rows = append(rows, []string{p.Name(), p.Durability.String(), count(w.RedisRoundTrips), count(w.ReplicaRoundTrips),
			count(w.LedgerRoundTrips), count(w.Commits)})
	}
	return Section{Title: "Work per operation", Rows: dropEmptyColumns(rows)}
}

// notes lists the verdicts, warnings and caveats of a record.
func notes(r *results.Record) (notes []string) {
	for _, p := range r.Paths {
		for _, verdict := range []results.Verdict{results.Invalid, results.Saturated, results.Failing} {
			if reason := analysis.FirstReason(p.Runs, results.SpanJob, verdict); reason != "" {
				notes = append(notes, fmt.Sprintf("%s, %s: %s.", p.Label(), Verdict(p), reason))
			}
		}
		notes = append(notes, warnings(p)...)
		if o := analysis.CountOutcomes(&p); o.Errors > 0 {
			notes = append(notes, fmt.Sprintf("Errors of %s: %s.", p.Label(), o.Kinds()))
		}
	}
	notes = append(notes,
		"A cost is the interquartile mean of the differences from the first path in the same round, "+
			"not the difference of two percentiles.",
		"From intended start: with the driver's lag and stalls and nothing excluded, as wrk2 measures.")
	return append(append(notes, singleHostNote(r.Plan.Env)...), r.Environment.Notes...)
}

// singleHostNote warns that the servers shared a machine with the driver.
func singleHostNote(env string) []string {
	if env == "external" || env == "" {
		return nil
	}
	return []string{"All servers and the driver were on one machine. Trust the differences, not the absolute values."}
}

// warnings returns one warning of each kind, with the number of runs that had it.
// The kind is the text before the colon.
func warnings(p results.Path) (notes []string) {
	runs := map[string]int{}
	for _, run := range p.Runs {
		for _, warning := range slices.Concat(run.Failovers, run.Warnings) {
			kind, _, _ := strings.Cut(warning, ":")
			if runs[kind]++; runs[kind] == 1 {
				notes = append(notes, warning)
			}
		}
	}
	for i, warning := range notes {
		kind, _, _ := strings.Cut(warning, ":")
		notes[i] = fmt.Sprintf("%s, in %s: %s.", p.Label(), units.Count(runs[kind], "run"), strings.TrimSuffix(warning, "."))
	}
	return notes
}
