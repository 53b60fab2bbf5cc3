package cost

import (
	"math"
	"time"

	"lockcost/bench/cost/internal/rounds"
	"lockcost/env"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
)

// A CPU of a shared VM changes its speed by a factor of two, so lockcost's own ledger needs far more headroom than
// keeping up takes. This file chooses its share of the jobs from the CPU time that the solo rounds have measured.

// The shares form a ladder whose steps double. Both values are whole jobs a second.
const (
	lowestShare = 125
	usualShare  = 250 // also if the CPU time is unknown
)

// The servers should use about 30 % of their CPU time. These limits leave a margin around usualShare, so that the runs
// on one machine mostly agree. They apply to a typical path. WAIT with a slow replica needs a fifth to a third more,
// and must stay below analysis.MaxServersBusy too.
const (
	maxBusyUpToUsual  = 0.3
	maxBusyAboveUsual = 0.2
)

// withJobRate returns the plan with a JobRate. If that is still to be chosen, it is the highest that it can be.
func (p Plan) withJobRate(stack *env.Stack) Plan {
	if p.JobRate > 0 {
		p.JobRate = min(p.JobRate, p.Rate)
		return p
	}
	p.JobRate = p.Rate
	p.choosesShare = stack.Owned && p.Ledger && p.Keys == 0 && p.Share.Count == 0 && p.Durability != env.Strict
	return p
}

// chooseShare returns the planned rate of whole jobs. Until that is decided, it returns an entry that has to run alone
// first.
func (p planner) chooseShare(solos rounds.Solos) (jobRate float64, untested *latency.Entry) {
	if !p.choosesShare {
		return p.JobRate, nil
	}
	var trials []latency.Round
	for _, e := range p.newEntries(p.Conditions(p.Networks()[0])) {
		if e.Control {
			continue
		}
		if e = p.withSolo(e, solos); e.Solo == nil {
			return 0, &e
		}
		trials = append(trials, *e.Solo)
	}
	return shareFor(p.Rate, trials), nil
}

// shareFor returns the highest step of the ladder that leaves the servers enough room, or else the lowest. The trials
// are those of the paths alone, with all jobs whole at a rate.
func shareFor(rate float64, trials []latency.Round) float64 {
	var locks, ledgers []float64 // shares of the servers' CPU time
	for _, round := range trials {
		if lock, _, ledger := analysis.CPUTimes(round); round.ServersBusyRatio > 0 && ledger > 0 {
			perNS := round.ServersBusyRatio / (lock + ledger)
			locks, ledgers = append(locks, perNS*lock), append(ledgers, perNS*ledger)
		}
	}
	if locks == nil {
		return min(usualShare, rate)
	}
	lock, ledger := stats.Median(locks), stats.Median(ledgers)
	fits := func(share float64) bool {
		// A quarter of the jobs leaves the servers about half as busy, because their caches go cold between jobs. The
		// locks need their part in any case.
		busy := max((lock+ledger)*math.Sqrt(share/rate), lock+ledger*share/rate)
		return busy <= maxBusyAboveUsual || busy <= maxBusyUpToUsual && share <= usualShare
	}
	if fits(rate) {
		return rate
	}
	share := float64(lowestShare)
	for fits(2 * share) {
		share *= 2
	}
	return min(share, rate)
}

// usualDuration returns p.Duration, or up to twice that if lockcost has chosen the lowest share. A short run would
// otherwise have too few jobs to tell the P99s of two paths apart.
func (p Plan) usualDuration(c latency.Conditions) time.Duration {
	const enoughJobs = 1200
	if !p.choosesShare || c.JobRatePerS != lowestShare {
		return p.Duration
	}
	needed := enoughJobs * time.Second / time.Duration(lowestShare*p.Rounds)
	return max(p.Duration, min(needed.Round(time.Millisecond), 2*p.Duration))
}
