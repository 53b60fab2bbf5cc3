package text

import (
	"fmt"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/units"
)

// Repeated says how many rounds of a record were repeated or left out because the machine was disturbed, and why.
// It returns "" if none were.
func Repeated(r *results.Record) string {
	var discarded []results.Run
	repeated := 0
	for _, c := range results.Comparisons(r.Paths) {
		discarded = append(discarded, c.Paths[0].Discarded...)
		repeated += max(0, c.Rounds()+c.Discarded()-r.Plan.Rounds)
	}
	switch {
	case discarded == nil:
		return ""
	case repeated == 0:
		return fmt.Sprintf("%s left out because %s.", were(len(discarded), "round"), causes(discarded))
	}
	return fmt.Sprintf("%s repeated because %s.", were(repeated, "round"), causes(discarded))
}

// repeatedRuns is like Repeated, for the runs of a sweep.
func repeatedRuns(c *results.Capacity) string {
	var discarded []results.Run
	for _, p := range c.Points {
		discarded = append(discarded, p.Discarded...)
	}
	if discarded == nil {
		return ""
	}
	return fmt.Sprintf("%s repeated because %s.", were(len(discarded), "run"), causes(discarded))
}

// were returns "1 round was" or "2 rounds were".
func were(n int, noun string) string {
	if n == 1 {
		return units.Count(n, noun) + " was"
	}
	return units.Count(n, noun) + " were"
}

// causes lists what disturbed the runs.
func causes(runs []results.Run) string {
	var clauses []string
	for _, d := range results.Disturbances {
		if slices.ContainsFunc(runs, func(run results.Run) bool { return run.Disturbance == d }) {
			clauses = append(clauses, d.Clause())
		}
	}
	return List(clauses, "or")
}

// Disturbed warns that P99s of a record describe the machine, because too few of its rounds were undisturbed. It
// returns "" if there were enough, or if only measurements without a P99 are affected.
func Disturbed(r *results.Record) string {
	var affected []string
	for _, c := range results.Comparisons(r.Paths) {
		network := Network(r.Plan, c.Network)
		if c.Paths[0].Disturbed() && !c.LedgerSync && !c.Superseded() && !slices.Contains(affected, network) {
			affected = append(affected, network)
		}
	}
	switch {
	case affected == nil:
		return ""
	case len(affected) < len(r.Plan.Networks):
		return "This machine stayed disturbed, so these P99s are the machine's and not the lock's: " +
			JoinNonEmpty("; ", affected...) + "."
	}
	return "This machine stayed disturbed, so each P99 is the machine's and not the lock's."
}

// disturbedRounds lists the rounds of a comparison in which the machine was disturbed, with the evidence. If paths
// were measured one after the other, it shows the highest value of any.
func disturbedRounds(c results.Comparison) Section {
	rows := [][]string{{"round", "counts", "other processes", "their writes", "steal", "driver paused", "timeouts"}}
	for _, first := range c.Paths[0].AllRuns() {
		if first.Disturbance == "" {
			continue
		}
		inRound := func(run results.Run) bool { return run.Round == first.Round }
		var processes, writes, steal, paused float64
		var timeouts int64
		for _, p := range c.Paths {
			runs := p.AllRuns()
			run := runs[slices.IndexFunc(runs, inRound)]
			processes, steal = max(processes, run.OtherProcessesRatio), max(steal, run.StealRatio)
			paused = max(paused, run.DriverPauseRatio)
			writes = max(writes, float64(run.OtherWritesBytes)/time.Duration(run.WindowNS).Seconds())
			timeouts += run.Censored() + run.Unreplicated
		}
		counts := "no"
		if slices.ContainsFunc(c.Paths[0].Runs, inRound) {
			counts = "yes"
		}
		rows = append(rows, []string{
			fmt.Sprint(first.Round + 1), counts, units.Percent(processes), fmt.Sprintf("%.0f MB/s", writes/1e6),
			units.Percent(steal), units.Percent(paused), units.Int(timeouts),
		})
	}
	return Section{Title: "Rounds in which this machine was disturbed", Rows: rows}
}
