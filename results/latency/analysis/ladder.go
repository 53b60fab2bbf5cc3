package analysis

import (
	"cmp"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/quiet"
	"lockcost/results/stats"
)

// ladderOf checks the entries of one path and series of a sweep against the SLOs, in the order of their rate and lag.
func ladderOf(r *latency.Record, name string, series latency.Series) (ladder latency.Ladder) {
	for _, e := range entriesOf(r, name, series) {
		ladder = append(ladder, StepOf(r, e))
	}
	return ladder
}

// StepOf checks a summarized entry of a sweep against its SLOs, and then names the cause if it has not met them.
func StepOf(r *latency.Record, e latency.Entry) latency.Step {
	of := subject{e, r}
	s := latency.Step{ReplicaRTTNS: e.ReplicaRTTNS, Overloaded: of.overloaded(), Stalls: of.stalls()}
	for i, slo := range SLOsOf(e.Series, r.Plan.Sweep.SLOs) {
		check := of.check(slo)
		if s.Others = append(s.Others, check); check.Outcome.Worse(s.Outcome) {
			s.SLOCheck = check
		}
		if i == 0 {
			s.LatencyNS, s.UnfilteredNS = observedAt(e, check), observedAt(e.Unfiltered(), check)
		}
	}
	s.LeftOutRatio, s.Noise = LeftOutRatio(e, latency.Metrics...), quiet.Mean(e.Rounds)
	s.Disturbed = e.Disturbed() || of.tooNoisy(s.SLOCheck)
	s.Others = slices.DeleteFunc(s.Others, func(c latency.SLOCheck) bool { return c.SLO == s.SLO })
	if blocksConnection(e) {
		s.PlainP99NS = e.Summary[latency.SpanWrite][results.P99].ValueNS
	}
	rejected := func(round latency.Round) bool { return rejections(round) > 0 }
	if e.Series == latency.SeriesJob && slices.ContainsFunc(counted(e.Unfiltered()), rejected) {
		s.Errors = CountOutcomes(&e).ByKind
	}
	s.Bottleneck, s.Transient = of.cause(s.SLOCheck)
	return s
}

// observedAt returns the percentile of a check, in which a failed operation counts with the time that it took. It
// returns 0 with too few operations.
func observedAt(e latency.Entry, c latency.SLOCheck) int64 {
	if sloTail(e.Usable(), c.Span, asMeasured).Count() < results.MinSamples(c.SLO.Percentile) {
		return 0
	}
	return sloTail(e.Usable(), c.Span, asObserved).Pooled(c.SLO.Percentile.Quantile())
}

// stalls returns what the probe has seen while the subject, or a path with which it took turns, was measured.
func (s subject) stalls() (total latency.ServerStalls) {
	rounds := slices.Clone(s.Rounds)
	if !slices.ContainsFunc(rounds, func(r latency.Round) bool { return r.ServerStalls.WatchedNS > 0 }) {
		return total // its lock is not in that Redis
	}
	for _, other := range s.record.Entries {
		if s.TakesTurns && other.TakesTurns && other.Conditions == s.Conditions {
			rounds = append(rounds, other.Rounds...)
		}
	}
	listed := map[int64]bool{} // the paths of a schedule have the same start and the same stalls
	for _, round := range rounds {
		seen, start := round.ServerStalls, round.StartedAt.UnixNano()
		if seen.WatchedNS > 0 && round.Aborted == "" && !listed[start] {
			total.WatchedNS, total.Primaries = total.WatchedNS+seen.WatchedNS, seen.Primaries
			total.LengthsNS, listed[start] = append(total.LengthsNS, seen.LengthsNS...), true
		}
	}
	slices.Sort(total.LengthsNS)
	return total
}

// maxTransientStalls is the share of the time from which the stalls of Redis may be the work of a path's own load.
const maxTransientStalls = 0.1

// Overloads reports whether a solo round shows that its path cannot take turns with others, because it has fallen
// behind or may have stalled Redis itself.
func Overloads(e latency.Entry) bool {
	return Saturated(e) || e.Solo.ServerStalls.Ratio() > maxTransientStalls
}

// QueuesSlowly reports whether the path of a sweep came so close to the limit of a pool or a CPU in its solo round that
// its queue takes longer than a slice to form.
func QueuesSlowly(e latency.Entry) bool {
	if e.Solo == nil || e.Series == "" {
		return false
	}
	_, busy := BusyCPU(*e.Solo)
	half := func(pool int, useNS float64) bool { return pool > 0 && 2*e.RatePerS*useNS/1e9 > float64(pool) }
	return busy || half(e.Solo.Driver.PoolSize, float64(e.Solo.Driver.MeanUseNS)) ||
		half(e.Solo.Driver.LedgerPoolSize, float64(e.Solo.Spans[latency.SpanEffect].MeanNS))
}

// entriesOf returns the entries of one path and series that have been measured, in the order of their rate and lag.
func entriesOf(r *latency.Record, name string, series latency.Series) (entries []latency.Entry) {
	for _, e := range r.Entries {
		if e.Series == series && e.Name() == name && len(e.Rounds) > 0 {
			entries = append(entries, e)
		}
	}
	slices.SortFunc(entries, func(a, b latency.Entry) int {
		return cmp.Or(cmp.Compare(a.RatePerS, b.RatePerS), cmp.Compare(a.ReplicaRTTNS, b.ReplicaRTTNS))
	})
	return entries
}

// SLOsOf returns the SLOs that apply to a series. For whole jobs, those of the job come first.
func SLOsOf(series latency.Series, slos []latency.SLO) []latency.SLO {
	of := func(span latency.SpanName) []latency.SLO {
		return slices.DeleteFunc(slices.Clone(slos), func(slo latency.SLO) bool { return slo.Span != span })
	}
	if series == latency.SeriesJob {
		return append(of(latency.SpanJob), of(latency.SpanAcquire)...)
	}
	return of(latency.SpanAcquire)
}

func blocksConnection(e latency.Entry) bool {
	return len(e.Rounds) > 0 && e.Rounds[0].Driver.BlocksConnection
}

// TooSlow reports whether most rounds of a path were above the limit of a check, or did not sustain the rate. Unlike a
// pooled percentile, that cannot be the work of a single stall.
func TooSlow(e latency.Entry, c latency.SLOCheck) bool {
	return mostRounds(e, func(round latency.Round) bool { return slow(round, c) })
}

func slow(round latency.Round, c latency.SLOCheck) bool {
	return round.Verdict == latency.Invalid || backlogged(round) || above(c, []latency.Round{round}, asMeasured)
}

// backlogged reports whether the jobs of a round ended more slowly than they arrived. In a short round, a pause or a
// stall just before its end is enough for ReasonBacklog, so the queue must have grown by more than such a pause
// explains.
func backlogged(round latency.Round) bool {
	const briefPause = 10 * time.Millisecond
	pause := briefPause + time.Duration(round.ServerStalls.LongestNS())
	grew := float64(round.Driver.InFlightAtEnd-round.Driver.InFlightAtStart) > round.RatePerS*pause.Seconds()
	return slices.ContainsFunc(round.Reasons, func(r latency.Reason) bool {
		return r == latency.ReasonBacklog && grew || r == latency.ReasonTimeouts || r == latency.ReasonPoolTooSmall
	})
}

// mostRounds reports whether at least two thirds of a path's rounds match.
func mostRounds(e latency.Entry, match func(latency.Round) bool) bool {
	rounds := e.Selected()
	return len(rounds) > 0 && 3*len(filter(rounds, match)) >= 2*len(rounds)
}

// medianOf returns the median of a value over the Selected rounds of a path, or 0 if it has none.
func medianOf(e latency.Entry, value func(latency.Round) float64) float64 {
	var values []float64
	for _, round := range e.Selected() {
		values = append(values, value(round))
	}
	if values == nil {
		return 0
	}
	return stats.Median(values)
}
