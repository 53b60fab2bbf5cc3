package cost

import (
	"slices"

	"lockcost/bench/cost/testbed"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// maxIdleRate is the highest rate, in jobs per second, at which an idle CPU was seen to look like a queue.
const maxIdleRate = 1000

// afterQueue returns the entries with which a run goes on if the jobs of a comparison seem to queue in its rounds, or
// nil if it goes on as planned. left is how many more rounds the comparison needs.
//
// A host is often slow for only a few seconds, so the job first gets a second attempt. After that its rate is halved
// for as long as that shortens the wait. If it does not, the rounds at the higher rate count after all.
func (p planner) afterQueue(entries []latency.Entry, c latency.Comparison, left int) []latency.Entry {
	const lowest = testbed.LowRate / 2.0 // a VM that loses much of its time to steal can queue even at testbed.LowRate
	queued := func(e *latency.Entry) bool { return p.decidesRate(*e) && analysis.Queued(*e) }
	if c.Entries[0].JobQueued || !slices.ContainsFunc(c.Subjects(), queued) || left > 0 && !showsOnlyQueue(c) {
		return nil
	}
	switch twice := analysis.GivenUp(entries, c, 2*c.RatePerS); {
	case twice != nil && analysis.NoQueue(*twice, c):
		for _, e := range c.Entries {
			e.JobQueued = true
		}
		for _, e := range twice.Entries {
			e.JobQueued, e.NeedsHeadroom = false, false
		}
		return entries
	case !p.mayHalve(c.Conditions) || c.RatePerS/2 < lowest:
		return nil
	case twice == nil && !c.SecondAttempt:
		return replaceJob(entries, c, c.RatePerS)
	}
	return replaceJob(entries, c, c.RatePerS/2)
}

// showsOnlyQueue reports whether further rounds of a comparison whose jobs queue would show nothing but that queue.
func showsOnlyQueue(c latency.Comparison) bool {
	const enoughRounds = 4 // one slow round of four is not yet a queue
	return c.Rounds() >= enoughRounds && !c.Entries[0].Disturbed(latency.SpanJob) && !measuresAcquire(c)
}

// replaceJob returns the entries with new ones after those of c, which measure its job at the given rate. It marks
// those of c, which then count only for the acquire.
func replaceJob(entries []latency.Entry, c latency.Comparison, rate float64) []latency.Entry {
	var again []latency.Entry
	for _, e := range c.Entries {
		entry := *e
		entry.RatePerS, entry.SecondAttempt = rate, rate == c.RatePerS
		entry.RarelyIdle = entry.RarelyIdle && rate > maxIdleRate
		entry.JobOnly, entry.Rounds = true, []latency.Round{}
		again = append(again, entry)
		e.JobQueued = true
	}
	first := slices.IndexFunc(entries, func(e latency.Entry) bool { return e.Conditions == c.Conditions })
	return slices.Insert(entries, first+len(c.Entries), again...)
}
