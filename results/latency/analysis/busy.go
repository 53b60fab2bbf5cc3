package analysis

import (
	"slices"

	"lockcost/results/latency"
	"lockcost/results/stats"
)

// The servers that lockcost starts share the machine with whatever else keeps it busy. In a round with hardly a quiet
// moment, that work can cause any delay, timeout or queue, so such a round shows nothing against a path. A miss, a
// limit or a cause is therefore reported only if enough calm rounds show it, whatever the other rules find.

// tooBusy reports whether the machine was too busy to blame a path on lockcost's own servers for what shows finds.
func tooBusy(e latency.Entry, shows func(latency.Entry) bool) bool {
	if !slices.ContainsFunc(e.Rounds, func(round latency.Round) bool { return crowded(round) && !round.LeftOut }) {
		return false
	}
	calm := len(e.Rounds) - len(filter(e.Rounds, crowded))
	if calm == 0 || calm < stats.MinRounds && len(e.Rounds) >= stats.MinRounds { // the filter has given up
		return true
	}
	// Otherwise a busy round counts only for a stall that is too long for its noise, as it does for the filter.
	e.Rounds = filter(e.Rounds, func(round latency.Round) bool {
		return !crowded(round) || stalled(round, latency.SpanAcquire) || stalled(round, latency.SpanJob)
	})
	return !shows(e)
}

// StayedBusy reports whether a path on lockcost's own servers had too few calm rounds to be blamed for anything.
func StayedBusy(e latency.Entry) bool { return tooBusy(e, func(latency.Entry) bool { return true }) }

// crowded reports whether a round was Busy, for its own path or for one that it is compared with.
func crowded(round latency.Round) bool {
	// DisturbedRatio counts no acquire that has failed, so the timeouts of a busy machine would make it look calm. Other
	// processes have also disturbed at least the share of the time for which they had the CPUs.
	n := round.Noise
	failed, offered := round.Failures(latency.SpanAcquire)
	const few = 30 // so few can all fall into one short burst
	if round.Interleaved <= 1 && offered-failed > few {
		n.DisturbedRatio *= float64(offered) / float64(offered-failed)
	}
	n.DisturbedRatio = max(n.DisturbedRatio, n.OtherProcessesRatio)
	return round.FromIntended || Busy(n)
}

// tooBusyFor reports whether the machine was too busy for a check to be missed, or to have a cause.
func (s subject) tooBusyFor(c latency.SLOCheck) bool {
	return !s.record.Plan.External() && tooBusy(s.Entry, func(calm latency.Entry) bool {
		return subject{calm, s.record}.fails(c)
	})
}

// fails reports whether the operations alone would miss the SLO of a check.
func (s subject) fails(c latency.SLOCheck) bool {
	c.ValueNS = sloTail(s.Usable(), c.Span, asMeasured).Pooled(c.SLO.Percentile.Quantile())
	return s.jobsFail() || s.exceeds(c)
}

// spoiledByNoise reports whether the rule makes a check inconclusive. A pass stands, since noise makes nothing faster.
func (s subject) spoiledByNoise(c latency.SLOCheck) bool {
	return (s.jobsFail() || s.exceeds(c)) && s.tooBusyFor(c)
}

// overloadedByNoise applies the rule to an overload, for which the plan is not at hand. Only beside its own servers
// does lockcost watch the rest of the machine (see latency.Noise).
func overloadedByNoise(e latency.Entry, metric latency.SpanName) bool {
	ownServers := slices.ContainsFunc(e.Rounds, func(r latency.Round) bool {
		return r.OthersHidden || r.OtherProcessesRatio > 0 || r.StealRatio > 0 || r.OtherWritesBytes > 0
	})
	return ownServers && tooBusy(e, func(calm latency.Entry) bool { return shownOverload(calm, metric) != nil })
}

// recheckBusy applies the rule to the verdicts that are stored in a summarized run, which may be older than it.
func recheckBusy(r *latency.Record) {
	for i, c := range r.SLOChecks {
		if c.Outcome != latency.SLOMissed {
			continue
		}
		for _, now := range CheckSLOs(r, []latency.SLO{c.SLO}) {
			if now.Path == c.Path && now.RatePerS == c.RatePerS && now.Doubt == latency.DoubtNoise {
				r.SLOChecks[i] = now
			}
		}
	}
}
