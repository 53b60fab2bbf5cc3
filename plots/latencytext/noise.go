package latencytext

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/units"
)

// repeatedNote says how many rounds of a record were discarded and repeated because the machine was disturbed, and why.
// It returns "" if none were.
func repeatedNote(r *latency.Record) string {
	var discarded []latency.Run
	repeated := 0
	for _, c := range latency.Comparisons(r.Paths) {
		discarded = append(discarded, c.Paths[0].Discarded...)
		repeated += max(0, c.Rounds()+c.Discarded()-r.Plan.Rounds)
	}
	if discarded == nil {
		return ""
	}
	what := were(len(discarded), "round") + " discarded"
	if repeated >= len(discarded) {
		what += " and repeated"
	} else if repeated > 0 {
		what += fmt.Sprintf(", and %d repeated,", repeated)
	}
	return fmt.Sprintf("%s because of %s.", what, causes(discarded))
}

// discardedNote is repeatedNote with a pointer to the details. A long delay of an acquire is rarely the machine's
// alone, so it mentions one that was discarded.
func discardedNote(r *latency.Record) string {
	const long = 100 * time.Millisecond
	var longestNS int64
	for _, p := range r.Paths {
		for _, run := range p.Discarded {
			acquire := run.Spans[latency.SpanAcquire]
			if median, ok := acquire.At(results.P50); ok && acquire.MaxNS-median >= int64(long) {
				longestNS = max(longestNS, acquire.MaxNS)
			}
		}
	}
	switch note := repeatedNote(r); {
	case note == "":
		return ""
	case longestNS > 0 && r.Plan.Keys == 0:
		return fmt.Sprintf("%s A discarded acquire took %s; see --details.", note, units.Duration(longestNS))
	default:
		return strings.TrimSuffix(note, ".") + "; see --details."
	}
}

// were returns "1 round was" or "2 rounds were".
func were(n int, noun string) string {
	if n == 1 {
		return units.Count(n, noun) + " was"
	}
	return units.Count(n, noun) + " were"
}

// causes lists what disturbed the runs.
func causes(runs []latency.Run) string {
	var titles []string
	for _, d := range latency.Disturbances {
		if slices.ContainsFunc(runs, func(run latency.Run) bool { return run.Disturbance == d }) {
			titles = append(titles, d.Title())
		}
	}
	return text.List(titles, "and")
}

// Disturbed warns that P99s of a record describe the machine, because too few of its rounds were undisturbed. It
// returns "" if there were enough, or if only measurements without a P99 are affected.
func Disturbed(r *latency.Record) string {
	var networks []string
	subject := "each P99 of the job"
	for _, c := range latency.Comparisons(r.Paths) {
		if !c.Paths[0].Disturbed() || c.LedgerSync || c.Superseded() {
			continue
		}
		if network := Network(r.Plan, c.Network); !slices.Contains(networks, network) {
			networks = append(networks, network)
		}
		if !c.Paths[0].JobOnly {
			subject = "each P99"
		}
	}
	where := ""
	switch {
	case networks == nil:
		return ""
	case len(networks) < len(r.Plan.Networks):
		where = " (" + strings.Join(networks, "; ") + ")"
	}
	return "This machine stayed disturbed, so " + subject + where + " describes the machine and not the lock."
}

// disturbedRounds lists the rounds of a comparison in which the machine was disturbed, with the evidence. If paths
// were measured one after the other, it shows the highest value of any.
func disturbedRounds(c latency.Comparison) text.Section {
	rows := [][]string{
		{"round", "result", "other processes", "steal", "unrelated writes", "driver paused", "jobs timed out"},
	}
	for _, first := range c.Paths[0].AllRuns() {
		if first.Disturbance == "" {
			continue
		}
		inRound := func(run latency.Run) bool { return run.Round == first.Round }
		var processes, writes, steal, paused float64
		var timeouts int64
		for _, p := range c.Paths {
			runs := p.AllRuns()
			i := slices.IndexFunc(runs, inRound)
			if i < 0 { // the round was interrupted
				continue
			}
			run := runs[i]
			processes, steal = max(processes, run.OtherProcessesRatio), max(steal, run.StealRatio)
			paused = max(paused, run.DriverPauseRatio)
			writes = max(writes, float64(run.OtherWritesBytes)/time.Duration(max(run.WindowNS, 1)).Seconds())
			timeouts += run.Censored() + run.Unreplicated
		}
		result := "discarded"
		if slices.ContainsFunc(c.Paths[0].Runs, inRound) {
			result = "kept"
		}
		rows = append(rows, []string{
			fmt.Sprint(first.Round + 1), result, units.Percent(processes), units.Percent(steal),
			fmt.Sprintf("%.0f MiB/s", writes/(1<<20)), units.Percent(paused), units.Int(timeouts),
		})
	}
	return text.Section{
		Title: "Noisy rounds, with the share of all CPU time that other processes and steal took", Rows: rows,
	}
}
