package cost

import (
	"math"
	"slices"
	"time"

	"lockcost/bench/cost/internal/rounds"
	"lockcost/bench/cost/testbed"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// MaxSyncedRate is the highest rate, in jobs per second, that is used while the ledger syncs its commits (see
// Plan.LedgerSync).
const MaxSyncedRate = 250

// minSyncedRate is the lowest rate to which a busy disk lowers it.
const minSyncedRate = 25

// plannedRate returns the rate before it is lowered.
func (p Plan) plannedRate(synced bool) float64 {
	if synced && p.Keys == 0 {
		return min(p.Rate, MaxSyncedRate)
	}
	return p.Rate
}

// plannedConditions returns the conditions to measure, in order. Synced commits come last, because their disk writes
// can disturb whatever follows.
func (p Plan) plannedConditions() (all []latency.Conditions) {
	for _, network := range p.Networks() {
		all = append(all, p.Conditions(network))
	}
	if p.LedgerSync {
		synced := all[0]
		synced.LedgerSync, synced.RatePerS = true, p.plannedRate(true)
		all = append(all, synced)
	}
	return all
}

// chooseEntries returns the entries of a new record, in the order in which they are measured. The choice is final
// only if there are no untested entries, which have to run alone first.
func (p planner) chooseEntries(solos rounds.Solos) (all, untested []latency.Entry) {
	for _, c := range p.plannedConditions() {
		if p.Share.Count > 0 { // all drivers must follow the same plan
			all = append(all, p.newEntries(c)...)
			continue
		}
		rates := []float64{c.RatePerS}
		if p.Utilizations != nil { // the rates depend on how long the first path holds its lock
			const minRate = 50 // enough jobs for a median
			estimate, _ := p.rateRange()
			c.RatePerS = max(estimate, minRate)
			first := p.entries(c, solos)[0]
			if first.Solo == nil {
				return nil, append(untested, first)
			}
			rates = p.utilizationRates(*first.Solo)
		}
		for _, rate := range rates {
			c.RatePerS = rate
			jobs := p.jobEntries(c, solos)
			acquires := p.acquireEntries(c, jobs, solos)
			untested = append(untested, withoutSolo(jobs)...)
			// A path that keeps up with whole jobs also keeps up with their acquires.
			if jobs[0].RatePerS < rate || slices.ContainsFunc(jobs, tooHighAlone) {
				untested = append(untested, withoutSolo(acquires)...)
			}
			// Two rates may have been lowered to the same one.
			if !slices.ContainsFunc(all, func(e latency.Entry) bool { return e.Conditions == jobs[0].Conditions }) {
				all = slices.Concat(all, acquires, jobs, p.reconnectedEntries(jobs[0].Conditions))
			}
		}
	}
	return all, untested
}

// utilizationRates returns a rate for each of p.Utilizations, given a solo round of the first path.
func (p Plan) utilizationRates(solo latency.Round) (rates []float64) {
	job, _ := solo.Spans[latency.SpanJob].At(results.P50) // use medians, because one stall could double a mean
	acquire, _ := solo.Spans[latency.SpanAcquire].At(results.P50)
	service := max(time.Duration(job-acquire), p.Hold, 100*time.Microsecond)
	for _, utilization := range p.Utilizations {
		rate := p.rateFor(utilization, service)
		digits := math.Pow(10, 1-math.Floor(math.Log10(rate))) // round to two significant digits
		rates = append(rates, math.Round(rate*digits)/digits)
	}
	return rates
}

// jobEntries returns the entries for the planned conditions, at a rate that is halved until no solo round shows it to
// be too high.
func (p planner) jobEntries(c latency.Conditions, solos rounds.Solos) []latency.Entry {
	const maxHalvings = 6
	if p.JobRate > 0 {
		c.RatePerS = p.JobRate
	}
	tooHigh := func(e latency.Entry) bool { return p.decidesRate(e) && tooHighAlone(e) }
	entries := p.entries(c, solos)
	for range maxHalvings {
		i := slices.IndexFunc(entries, tooHigh)
		if i < 0 || !p.mayHalve(c) {
			break
		}
		failed := entries[i].Solo
		c.RatePerS /= 2
		entries = p.entries(c, solos)
		entries[i].FailedSolo = failed
	}
	return entries
}

// acquireEntries returns entries that measure only the acquire, at the planned rate and without the ledger, and marks
// the same paths in jobs as JobOnly. It returns nil if the jobs can measure their acquires themselves, or have to.
func (p planner) acquireEntries(c latency.Conditions, jobs []latency.Entry, solos rounds.Solos) []latency.Entry {
	// On a single CPU, an acquire may have to wait for the job before it. How often it does drifts with the speed of the
	// machine, and a path with a longer job would seem to have a slower lock.
	const maxSharedRate = 500 // up to this rate, the acquire's P99 was the same with the ledger and without it
	needed := jobs[0].RatePerS != c.RatePerS || p.oneServerCPU && c.RatePerS > maxSharedRate
	if !needed || c.Effect != latency.EffectCharge || c.LedgerSync || p.Keys > 0 || p.OneRate {
		return nil
	}
	c.Effect = latency.EffectNone
	acquires := p.entries(c, solos)
	hasAcquire := func(job latency.Entry) bool {
		return slices.ContainsFunc(acquires, func(e latency.Entry) bool { return e.Name() == job.Name() })
	}
	if baseline := latency.Comparisons(jobs)[0].Baseline(); baseline != nil && !hasAcquire(*baseline) {
		return nil // the path with which the others are compared cannot run without the ledger
	}
	for i := range jobs {
		jobs[i].JobOnly = hasAcquire(jobs[i])
	}
	return acquires
}

// entries returns an entry for each path under the conditions, with its solo round if it has had one that counts.
func (p planner) entries(c latency.Conditions, solos rounds.Solos) []latency.Entry {
	const excuses = 8
	entries := p.newEntries(c)
	for i, e := range entries {
		entries[i].NeedsHeadroom = !e.Control && p.ownServers && p.Keys == 0 && c.Effect == latency.EffectCharge
		entries[i].RarelyIdle = entries[i].NeedsHeadroom && c.RatePerS > maxIdleRate
		entries[i].Solo = solos.Find(e, tooHighAlone, excuses)
	}
	return entries
}

func withoutSolo(entries []latency.Entry) []latency.Entry {
	return slices.DeleteFunc(slices.Clone(entries), func(e latency.Entry) bool { return e.Control || e.Solo != nil })
}

// mayHalve reports whether the rate may be lowered at all, and would still leave a job for each round.
func (p Plan) mayHalve(c latency.Conditions) bool {
	return c.Effect == latency.EffectCharge && p.JobRate == 0 && c.RatePerS/2*p.Duration.Seconds() >= 1
}

// decidesRate reports whether all paths are measured at a lower rate if that of an entry is too high. If a path holds a
// connection while it pays, that is its own result on the user's servers. On lockcost's it is only the limit of this
// machine, but a lower rate would leave an SLO of the job open for the other paths too.
func (p planner) decidesRate(e latency.Entry) bool {
	ofJob := func(slo latency.SLO) bool { return slo.Span == latency.SpanJob }
	return e.HeldNS == 0 || p.ownServers && !slices.ContainsFunc(p.SLOs, ofJob)
}

// tooHighAlone reports whether the solo round of an entry shows that its rate has to be lowered.
func tooHighAlone(e latency.Entry) bool {
	switch {
	// On the user's servers, lower the rate only if the ledger is the bottleneck. If the lock is, that is a
	// result to report.
	case analysis.Saturated(e):
		return e.NeedsHeadroom || e.Solo.AcquireVerdict == latency.Valid ||
			e.Solo.Spans[latency.SpanEffect].MeanNS > e.Solo.Spans[latency.SpanAcquireService].MeanNS
	case e.Solo == nil || !e.NeedsHeadroom:
		return false
	case analysis.DiskTooBusy(e):
		return e.RatePerS/2 >= minSyncedRate
	}
	// A round that the driver has spoiled cannot show that the path keeps up.
	return e.RatePerS/2 >= testbed.LowRate && e.Solo.Verdict == latency.Invalid
}
