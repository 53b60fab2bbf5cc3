package latencytext

import (
	"fmt"
	"slices"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/results/units"
)

// LowerRate says that the user's servers did not sustain the planned rate, or returns "" if they did. On servers that
// lockcost has started, a lower rate only reflects this machine.
func LowerRate(r *latency.Record) string {
	lowered := func(e latency.Entry) bool { return e.RatePerS < r.Plan.RatePerS && !e.Control }
	if !r.Plan.External() || !slices.ContainsFunc(r.Entries, lowered) {
		return ""
	}
	return fmt.Sprintf("the ledger did not sustain %s jobs/s", units.Rate(r.Plan.RatePerS))
}

// rateNote has a sentence for each job that was not simply measured at its planned rate, with the evidence.
func rateNote(r *latency.Record) string {
	var sentences []string
	for _, c := range latency.Comparisons(r.Entries) {
		if c.Baseline() == nil || !c.Baseline().Measures(latency.SpanJob) {
			continue
		}
		job, rate := "The job"+networkPhrase(r, c.Network), perSecond(c.RatePerS)
		if c.LedgerSync {
			job = "With commits synced, the job"
		}
		if p := analysis.WhyLowered(r.Entries, c); p != nil {
			sentences = append(sentences, fmt.Sprintf("%s was measured at %s. For %s, %s was too much: %s.",
				job, rate, p.Entry.Name(), perSecond(p.Entry.RatePerS), explainProblem(p)))
		} else if reason := LowerRate(r); reason != "" && c.RatePerS < r.Plan.RatePerS {
			sentences = append(sentences, fmt.Sprintf("%s was measured at %s, because %s.", job, rate, reason))
		}
		if half := analysis.GivenUp(r.Entries, c, c.RatePerS/2); half != nil {
			sentences = append(sentences, fmt.Sprintf("%s includes a wait of about %s at the ledger. That is a delay of "+
				"this machine and no queue, since it was %s at half the rate.", job,
				units.Duration(int64(analysis.TypicalWait(c))), units.Duration(int64(analysis.TypicalWait(*half)))))
		} else if c.SecondAttempt {
			sentences = append(sentences, job+" was measured a second time, because jobs waited too long at the ledger.")
		}
	}
	return text.JoinNonEmpty(" ", sentences...)
}

func explainWait(e latency.Entry) string {
	waits := analysis.LongWaits(e)
	return fmt.Sprintf("the median job waited about %s at the ledger in %d of %s",
		units.Duration(int64(stats.Median(waits))), len(waits), units.Count(len(e.Usable()), "round"))
}

func explainDisk(e latency.Entry) string {
	service := analysis.ServiceTime(e)
	return fmt.Sprintf("the disk has to be idle half of the time, and %s × %s with synced commits is %.0f %%",
		perSecond(e.RatePerS), units.Duration(int64(service)), 100*e.RatePerS*service.Seconds())
}
