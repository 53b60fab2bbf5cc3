package analysis

import (
	"cmp"

	"lockcost/results/latency"
)

// WhyLowered returns the problem that one of the paths had at twice the rate of a comparison's job. It returns nil if
// the record has no evidence of one.
func WhyLowered(entries []latency.Entry, c latency.Comparison) *Problem {
	if twice := GivenUp(entries, c, 2*c.RatePerS); twice != nil {
		for _, e := range twice.Subjects() {
			if Waited(*e) {
				return &Problem{Kind: NoHeadroom, Entry: *e, Metric: latency.SpanJob}
			}
		}
		return nil
	}
	for _, e := range c.Entries {
		if e.FailedSolo != nil {
			return soloProblem(*e)
		}
	}
	return nil
}

// soloProblem returns what went wrong in the FailedSolo of an entry.
func soloProblem(e latency.Entry) *Problem {
	round := *e.FailedSolo
	e.RatePerS, e.Solo, e.Rounds = round.RatePerS, &round, []latency.Round{round}
	problem := &Problem{Kind: InvalidRounds, Entry: e, Metric: latency.SpanJob, Round: round}
	switch {
	case Saturated(e):
		return cmp.Or(overload(e, latency.SpanJob), problem)
	case DiskTooBusy(e):
		problem.Kind = BusyDisk
	}
	return problem
}

// GivenUp returns the last attempt to measure the job of c at a rate that has latency.Entry.JobQueued set, or nil if
// there is none. The result points into entries.
func GivenUp(entries []latency.Entry, c latency.Comparison, ratePerS float64) (last *latency.Comparison) {
	for _, other := range latency.Comparisons(entries) {
		if other.RatePerS == ratePerS && other.Network == c.Network && other.LedgerSync == c.LedgerSync &&
			other.Entries[0].JobQueued {
			last = &other
		}
	}
	return last
}
