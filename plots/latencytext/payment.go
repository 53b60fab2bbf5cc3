package latencytext

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/units"
)

// This file has the words about the paths that hold a connection to the ledger while they pay.

// heldConnections returns the mean number of connections that the payments alone keep busy, by Little's law.
func heldConnections(ratePerS float64, holdNS int64) string {
	return units.Count(max(int(math.Round(ratePerS*float64(holdNS)/1e9)), 1), "connection")
}

// holds returns a predicate with heldConnections and its formula.
func holds(ratePerS float64, holdNS int64) string {
	return fmt.Sprintf("holds %s to the database on average while it pays (%s × %s)",
		heldConnections(ratePerS, holdNS), perSecond(ratePerS), units.Lease(holdNS))
}

func skippedJobNote(name string, job latency.SkippedJob, plan latency.Plan) string {
	reason, _, _ := strings.Cut(job.Reason, ", or try --max-connections") // a smaller pool is no way out for this job
	return fmt.Sprintf("The job of %s was not measured. It %s, and needs spare ones too: %s.",
		name, holds(job.RatePerS, plan.HoldNS), strings.TrimPrefix(reason, "too few connections: "))
}

// SkippedJobs says what the jobs that a run has skipped would need, or returns "" if there are none.
func SkippedJobs(r *latency.Record) string {
	var sentences []string
	for _, job := range r.SkippedJobs {
		sentences = append(sentences, skippedJobNote(job.Path, job, r.Plan))
		if job.LockOf != "" {
			sentences = append(sentences, "Its acquire is that of "+job.LockOf+".")
		}
	}
	return strings.Join(sentences, " ")
}

// lostTransactionHint explains the error of a job whose transaction was ended, if it is among some kinds of errors.
func lostTransactionHint(kinds map[string]int64) string {
	if kinds["ledger-transaction-lost"] == 0 {
		return ""
	}
	return " The database or a proxy ended transactions that were open during the payment; look for a limit such as " +
		"idle_in_transaction_session_timeout or idle_transaction_timeout."
}

// jobNotes explains the jobs that were skipped at the user's rates, have failed, or have held too many connections.
func (s Sweep) jobNotes() (notes []string) {
	for _, c := range s.Capacity {
		if c.SkippedJob != nil {
			notes = append(notes, skippedJobNote(s.Name(c), *c.SkippedJob, s.Plan))
		}
		failed := slices.IndexFunc(c.Job, func(step latency.Step) bool {
			return len(step.Errors) > 0 && s.given(step.RatePerS)
		})
		if _, step := s.verdict(c); failed >= 0 {
			step = c.Job[failed]
			notes = append(notes, fmt.Sprintf("Jobs of %s failed at %s: %s.%s", s.Name(c), perSecond(step.RatePerS),
				analysis.Outcomes{ByKind: step.Errors}.Kinds(), lostTransactionHint(step.Errors)))
		} else if s.holdsUpLedger(c, step) {
			notes = append(notes, "The job of "+s.Name(c)+" "+holds(step.RatePerS, s.Plan.HoldNS)+".")
		}
	}
	return notes
}

// holdsUpLedger reports whether the ledger is the bottleneck of a step whose jobs hold a connection while they pay.
// More connections may then help, such as those of a pooler.
func (s Sweep) holdsUpLedger(c latency.Capacity, step latency.Step) bool {
	return step.Bottleneck == latency.BottleneckLedger && c.HoldsTransaction && s.Plan.HoldNS > 0
}

// markSkipped puts what a skipped job needs into its row of the table of verdicts.
func (s Sweep) markSkipped(row []string, c latency.Capacity) {
	for i, rate := range s.Plan.Sweep.RatesPerS {
		if c.Skips(rate) {
			row[1+i] = "not measured"
		}
	}
	needs := "needs over " + heldConnections(s.Plan.Sweep.Peak(), s.Plan.HoldNS)
	if len(c.Job) > 0 {
		needs = row[len(row)-1] + "; " + perSecond(s.Plan.Sweep.Peak()) + " " + needs
	}
	row[len(row)-1] = needs
}
