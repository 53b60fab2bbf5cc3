package analysis

import (
	"cmp"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// ladderOf checks the entries of one path and series of a sweep against the SLOs, in the order of their rate and lag.
func ladderOf(r *latency.Record, name string, series latency.Series) (ladder latency.Ladder) {
	entries := entriesOf(r, name, series)
	for _, e := range entries {
		step := StepOf(e, r.Plan.Sweep.SLOs)
		column := comparisonOf(r, e)
		step.Stalls = sumStalls(stallsByRound(column))
		if series != latency.SeriesLag {
			step.Bottleneck = attribute(step, e, entries[0], r.Plan)
			step.Passing = step.Passing && step.Bottleneck != latency.BottleneckPool
		}
		if step.Bottleneck == latency.BottleneckStalls && followsWait(e, column, step.SLOCheck) {
			step.Bottleneck, step.Passing = latency.BottleneckReplica, true
		}
		if series == latency.SeriesLag || !slices.Contains(r.Plan.Sweep.RatesPerS, e.RatePerS) {
			step = onlyIfLasting(step, e)
		} else if step.Bottleneck == latency.BottleneckStalls { // nothing shows that a lower rate would be spared
			step.Passing = true
		}
		applyBottleneck(&step.SLOCheck, step)
		for i := range step.Others {
			applyBottleneck(&step.Others[i], step)
		}
		if n := len(ladder); n > 0 && ladder[n-1].Passing && ladder[n-1].Bottleneck.Local() {
			ladder[n-1].Bottleneck = "" // the ladder has got past it
		}
		ladder = append(ladder, step)
	}
	return ladder
}

// followsWait reports whether a path that waits for replicas has spikes that a path that does not was spared.
func followsWait(e latency.Entry, column latency.Comparison, c latency.SLOCheck) bool {
	waits := func(e *latency.Entry) bool { return e.Durability != nil && e.Durability.Memory > 1 }
	onRedis := e.Rounds[0].ServerStalls.WatchedNS > 0
	return onRedis && c.Span == latency.SpanAcquire && waits(&e) &&
		slices.ContainsFunc(column.Entries, func(other *latency.Entry) bool {
			return !waits(other) && !above(c, withoutStalls(*other).Usable(), asMeasured)
		})
}

// onlyIfLasting keeps an event in a few rounds from ending the search for a limit.
func onlyIfLasting(s latency.Step, e latency.Entry) latency.Step {
	if !s.Passing || TooSlow(e, s.SLOCheck) {
		return s
	}
	s.Outcome, s.Doubt, s.Bottleneck, s.Passing = latency.SLOInconclusive, latency.DoubtRareStall, "", false
	for i, c := range s.Others {
		if c.Outcome == latency.SLOMissed {
			s.Others[i].Outcome, s.Others[i].Doubt = s.Outcome, s.Doubt
		}
	}
	return s
}

// maxPassingStalls is the share of the time from which the stalls of Redis may be the work of a path's own load.
const maxPassingStalls = 0.1

// Overloads reports whether a solo round shows that its path cannot take turns with others, because it has fallen
// behind or may have stalled Redis itself.
func Overloads(e latency.Entry) bool {
	return Saturated(e) || e.Solo.ServerStalls.Ratio() > maxPassingStalls
}

// QueuesSlowly reports whether the path of a sweep came so close to the limit of a pool or a CPU in its solo round that
// its queue takes longer than a slice to form.
func QueuesSlowly(e latency.Entry) bool {
	if e.Solo == nil || e.Series == "" {
		return false
	}
	_, busy := busyCPU(*e.Solo)
	half := func(pool int, useNS float64) bool { return pool > 0 && 2*e.RatePerS*useNS/1e9 > float64(pool) }
	return busy || half(e.Solo.Driver.PoolSize, connectionUse(*e.Solo)) ||
		half(e.Solo.Driver.LedgerPoolSize, float64(e.Solo.Spans[latency.SpanEffect].MeanNS))
}

// comparisonOf returns an entry of a sweep together with those with which it took turns.
func comparisonOf(r *latency.Record, e latency.Entry) latency.Comparison {
	for _, c := range latency.Comparisons(r.Entries) {
		if e.TakesTurns && c.Entries[0].TakesTurns && c.Conditions == e.Conditions {
			return c
		}
	}
	return latency.Comparison{Entries: []*latency.Entry{&e}}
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

// worse reports whether an outcome is worse than another. Any is worse than none.
func worse(a, b latency.SLOOutcome) bool {
	order := []latency.SLOOutcome{latency.SLOMet, latency.SLOInconclusive, latency.SLOMissed}
	return slices.Index(order, a) > slices.Index(order, b)
}

// StepOf checks an entry of a sweep with CheckSLO, and names the bottleneck if its load was too high.
func StepOf(e latency.Entry, slos []latency.SLO) latency.Step {
	s := latency.Step{ReplicaRTTNS: e.ReplicaRTTNS}
	for i, slo := range SLOsOf(e.Series, slos) {
		check := CheckSLO(e, slo)
		if s.Others = append(s.Others, check); worse(check.Outcome, s.Outcome) {
			s.SLOCheck = check
		}
		if i == 0 && check.ValueNS > 0 {
			s.LatencyNS = sloTail(e.Usable(), check.Span, asObserved).Pooled(slo.Percentile.Quantile())
		}
	}
	describeNoise(&s, e)
	s.Others = slices.DeleteFunc(s.Others, func(c latency.SLOCheck) bool { return c.SLO == s.SLO })
	if blocksConnection(e) {
		s.PlainP99NS = e.Summary[latency.SpanWrite][results.P99].ValueNS
	}
	// The acquire can be fast at a rate that the rest of the job does not sustain.
	s.Overloaded = mostRounds(e, overloadedAnyway)
	nameBottleneck(&s, e)
	return s
}

// nameBottleneck sets the Bottleneck of a step that is beyond a limit or has missed its SLO, and whether it was
// Passing.
func nameBottleneck(s *latency.Step, e latency.Entry) {
	own := withoutStalls(e)
	lasting := TooSlow(own, s.SLOCheck)
	switch stalls := !lasting && stallsDecide(e, s.SLOCheck); {
	case briefStallsDecide(e, s.SLOCheck): // it would prove nothing if the probe saw none without load
		s.Bottleneck, s.Passing = latency.BottleneckServerStalls, true
	case stalls && e.IdleStalls.WatchedNS > 0 && e.IdleStalls.LongestNS() <= s.SLO.LimitNS:
		s.Bottleneck = latency.BottleneckLock // the load causes them, as when it uses up a CPU quota
	case stalls && s.Outcome == latency.SLOMissed:
		s.Bottleneck, s.Passing = latency.BottleneckServerStalls, true
	case stalls:
		s.Doubt = latency.DoubtRareStall
	case s.Outcome != latency.SLOMissed && !lasting, s.Outcome == latency.SLOMet && !s.Overloaded:
	case s.Doubt == latency.DoubtNoise:
		s.Bottleneck, s.Passing = latency.BottleneckNoise, true
	case s.Doubt == latency.DoubtDriver:
		s.Bottleneck = latency.BottleneckDriver
	case s.Doubt == latency.DoubtHeadroom:
		s.Bottleneck = latency.BottleneckMachine
	default:
		s.Bottleneck = causeOfMiss(own, s.SLOCheck, lasting)
		s.Passing = !lasting && s.Bottleneck != latency.BottleneckBlocked
	}
}

// causeOfMiss names the bottleneck of a path that has not met an SLO. lasting says whether most rounds were too slow.
func causeOfMiss(e latency.Entry, c latency.SLOCheck, lasting bool) latency.Bottleneck {
	rounds := e.Selected()
	b := commonBottleneck(filter(rounds, func(round latency.Round) bool { return slow(round, c) }))
	farWithin := func(at results.Percentile) bool {
		return 2*medianOfRounds(rounds, c.Span, at) < c.SLO.LimitNS && c.FailedRatio == 0
	}
	fastest := medianOf(e, func(round latency.Round) float64 { return float64(round.Spans[c.Span].MinNS) })
	switch {
	// Unlike a stall, the queue behind the WAITs delays a large share of the acquires.
	case blocksConnection(e) && (b == latency.BottleneckLatency || b == latency.BottleneckBlocked) &&
		fastest < float64(c.SLO.LimitNS) && !farWithin(results.P90):
		return latency.BottleneckBlocked
	case farWithin(results.P50) && (!lasting || b == latency.BottleneckLatency):
		return latency.BottleneckStalls
	}
	return b
}

func blocksConnection(e latency.Entry) bool {
	return len(e.Rounds) > 0 && e.Rounds[0].Driver.BlocksConnection
}

func asObserved(round latency.Round, span latency.SpanName) []stats.Bucket {
	observed, _ := samplesOf(round, span)
	return observed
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

// commonBottleneck returns the bottleneck that most of the rounds have.
func commonBottleneck(rounds []latency.Round) latency.Bottleneck {
	common, count := latency.BottleneckLatency, map[latency.Bottleneck]int{}
	for _, round := range rounds {
		b := bottleneck(round, latency.SpanJob)
		if b != latency.BottleneckPool && sharedCPUsBusy(round) {
			b = latency.BottleneckMachine
		}
		if count[b]++; count[b] > count[common] {
			common = b
		}
	}
	return common
}

// attribute refines the bottleneck of an entry by comparing it with the lowest step of its ladder. A slow server fills
// any pool, so a pool is to blame only if it would be short even at the speed of that step.
func attribute(s latency.Step, e, lowest latency.Entry, plan latency.Plan) latency.Bottleneck {
	const crowded = 0.7 // the utilization from which a large pool begins to have a queue
	b, stats := s.Bottleneck, e.Rounds[0].Driver
	if b == latency.BottleneckLedger && e.RatePerS*ledgerUse(lowest, plan) > crowded*float64(stats.LedgerPoolSize) {
		return latency.BottleneckBudget
	}
	unproven := []latency.Bottleneck{
		latency.BottleneckPool, latency.BottleneckLock, latency.BottleneckLatency, latency.BottleneckStalls,
	}
	instances, busy := max(plan.Instances, 1), e.RatePerS*lockUse(lowest)
	exhausted := b.Local() && s.Overloaded && e.RatePerS > lowest.RatePerS && !lowest.Disturbed(s.Span) &&
		stats.PoolSize > 0 && busy > float64(stats.PoolSize)
	if !slices.Contains(unproven, b) && !exhausted {
		return b
	}
	short := stats.PoolSize/instances < PoolFor(busy/float64(instances), plan.Sweep.SLOs)
	switch pool := poolTooSmall(e) || exhausted || short && waitedForPool(e, s); {
	case pool && plan.Pool == 0 && e.Options["pool"] == "":
		return latency.BottleneckBudget
	case pool:
		return latency.BottleneckPool
	case !plan.External() && (e.RatePerS > lowest.RatePerS || b == latency.BottleneckStalls):
		return latency.BottleneckMachine // nothing of the service has run out, and its servers share their CPUs here
	case b == latency.BottleneckPool:
		return latency.BottleneckLock
	}
	return b
}

// waitedForPool reports whether the wait for a connection accounts for at least half of the time by which a step has
// exceeded its SLO. That wait is in the tail long before it shows in a mean.
func waitedForPool(e latency.Entry, s latency.Step) bool {
	tail := func(span latency.SpanName) float64 {
		return medianOf(e, func(round latency.Round) float64 {
			if ns, ok := round.Spans[span].At(s.SLO.Percentile); ok {
				return float64(ns)
			}
			return float64(round.Spans[span].MaxNS)
		})
	}
	return 2*tail(latency.SpanPoolWait) > max(tail(s.Span)-float64(s.SLO.LimitNS), 0)
}

// medianOf returns the median of a value over the rounds of a path, which must have some.
func medianOf(e latency.Entry, value func(latency.Round) float64) float64 {
	var values []float64
	for _, round := range e.Selected() {
		values = append(values, value(round))
	}
	return stats.Median(values)
}
