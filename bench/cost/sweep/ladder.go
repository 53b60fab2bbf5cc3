package sweep

import (
	"cmp"
	"math"
	"slices"
	"time"

	"lockcost/bench/cost/testbed"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads"
)

// The functions in this file decide what a sweep measures next. They depend only on its record, so an interrupted sweep
// goes on where it has stopped.

// nextRate returns the rate of a ladder's next step, or 0 if it is complete. A ladder takes the user's rates first, and
// then doubles the rate until it is beyond a limit. After that it only tries lower rates, to narrow that limit.
func nextRate(l latency.Ladder, sweep latency.Sweep) float64 {
	met, beyond := l.Limit()
	for _, rate := range sweep.RatesPerS {
		if s := l.At(rate); s.RatePerS == 0 || s.RatePerS < rate && s.Transient {
			return rate
		}
	}
	const lowestGuess = 500 // lower rates take long to yield their samples
	switch bottom, top := l[0], l[len(l)-1]; {
	case beyond == len(l) && top.RatePerS < sweep.MaxRatePerS:
		return min(max(onGrid(2*top.RatePerS), lowestGuess), sweep.MaxRatePerS)
	case beyond < len(l) && l[beyond].Transient:
		return 0
	case met < 0 && beyond < len(l) && bottom.RatePerS >= testbed.LowRate && dependsOnRate(bottom):
		return onGrid(bottom.RatePerS / 2)
	}
	return narrow(l, func(s latency.Step) float64 { return s.RatePerS })
}

// dependsOnRate reports whether a lower rate might meet the SLO that a step has not met.
func dependsOnRate(s latency.Step) bool {
	return s.Bottleneck != "" && !s.Transient && !slices.Contains([]latency.Bottleneck{
		latency.BottleneckLatency, latency.BottleneckReplica, latency.BottleneckErrors, latency.BottleneckFailover,
	}, s.Bottleneck)
}

// narrow returns a value of the grid between the last step that has met the SLO and the next one, or else 0.
func narrow(l latency.Ladder, value func(latency.Step) float64) float64 {
	met, _ := l.Limit()
	if met < 0 || met+1 == len(l) {
		return 0
	}
	const minGap = 1.1
	below, above := value(l[met]), value(l[met+1])
	if middle := onGrid(math.Sqrt(max(below, 1) * above)); below > 0 && minGap*below < middle && minGap*middle < above {
		return middle
	}
	return 0
}

// grid lists the values that a ladder tries within each power of ten. They are the R10 series of preferred numbers
// (ISO 3), rounded to two digits, and are about 25 % apart. A finer grid would not help, because on a shared machine a
// limit varies that much from one sweep to the next.
var grid = []float64{10, 13, 16, 20, 25, 32, 40, 50, 63, 80}

// onGrid returns the value of the grid that is nearest to a positive number.
func onGrid(x float64) float64 {
	k := math.Round(10 * math.Log10(x))
	decade := math.Floor(k / 10)
	return grid[int(k-10*decade)] * math.Pow10(int(decade)) / 10
}

// nextLag returns the replica's RTT for the next step of a ladder that has at least one, or 0 if it is complete. It
// doubles the RTT until WAIT times out, and then narrows the RTT at which the SLO is missed.
func nextLag(l latency.Ladder, waitTimeout time.Duration) time.Duration {
	const lowest = 2 * time.Millisecond
	before, after := waitTimeout*4/5, waitTimeout*5/4 // any closer, and chance would decide which locks are granted
	switch top := time.Duration(l[len(l)-1].ReplicaRTTNS); {
	case top < before:
		return min(max(time.Duration(onGrid(2*float64(max(top, 1)))), lowest), before)
	case top < after:
		return after
	}
	return time.Duration(narrow(l, func(s latency.Step) float64 { return float64(s.ReplicaRTTNS) }))
}

// nextSteps returns the entries that a sweep adds once all those of its record are complete. Each lock is measured at
// the user's rates, and one with WAIT again in the second state of the replica. The next step of each lock follows, or
// after those, that of each job, or finally that of each lag. Those steps of WAIT are in the slower state only. A
// ladder ends early at a step that does not fit into the budget of connections.
func (p Plan) nextSteps(r *latency.Record, fits func(stepID) bool) []stepID {
	var given, repeats, locks, jobs, lags []stepID
	sweep, network := *r.Plan.Sweep, p.Networks()[0]
	add := func(to *[]stepID, s stepID) {
		if s.rate > 0 && !slices.ContainsFunc(r.Entries, s.is) && !slices.Contains(*to, s) && fits(s) {
			*to = append(*to, s)
		}
	}
	for _, path := range sweep.Paths {
		c := analysis.CapacityOf(r, path)
		if p.Ledger && r.Plan.External() {
			add(&jobs, stepID{path.Name, latency.SeriesJob, nextRate(c.Job, sweep), network})
		} else if p.Ledger { // the ledger shares its CPUs with Redis, so the job's limit would be this machine's
			add(&jobs, stepID{path.Name, latency.SeriesWork, testbed.LowRate, network})
		}
		if path.LockOf != path.Name || len(analysis.SLOsOf(latency.SeriesLock, p.SLOs)) == 0 {
			continue
		}
		series, slower := p.slowerState(path)
		for _, rate := range p.Rates {
			if step := c.Lock.At(rate); step.RatePerS == rate && step.Outcome != latency.SLOMissed {
				add(&repeats, stepID{path.Name, series, rate, slower}) // it has this step already unless there are two states
			}
		}
		if rate := nextRate(c.Lock, sweep); slices.Contains(p.Rates, rate) {
			add(&given, stepID{path.Name, latency.SeriesLock, rate, network})
		} else {
			add(&locks, stepID{path.Name, series, rate, slower})
		}
		if !path.WaitsForReplicas || r.Plan.External() || len(c.Lock) == 0 {
			continue
		}
		if c.Lag == nil {
			c.Lag = latency.Ladder{lagStart(c.Lock, sweep)}
		}
		top := c.Lag[len(c.Lag)-1]
		id := stepID{path.Name, latency.SeriesLag, top.RatePerS, slower}
		if id.network.ReplicaRTTNS = int64(nextLag(c.Lag, p.longestLag(path))); id.network.ReplicaRTTNS > 0 {
			add(&lags, id)
		} else if id.name = lagBaseline(r, top.RatePerS); id.name != "" && len(lags) == 0 && len(c.Lag) > 1 {
			id.network.ReplicaRTTNS = top.ReplicaRTTNS
			add(&lags, id)
		}
	}
	for _, steps := range [][]stepID{given, repeats, locks, jobs} {
		if steps != nil {
			return steps
		}
	}
	return lags
}

// slowerState returns the series and the network in which a lock is slowest.
func (p Plan) slowerState(path latency.SweptPath) (latency.Series, results.Network) {
	if second, ok := p.Reconnected(p.Networks()[0]); ok && path.WaitsForReplicas {
		return latency.SeriesNagle, second
	}
	return latency.SeriesLock, p.Networks()[0]
}

// lagStart returns the step of a lock at whose rate the replica is delayed. That is the highest of the user's rates at
// which it has met the SLO, or else a lower one.
func lagStart(l latency.Ladder, sweep latency.Sweep) latency.Step {
	for _, rate := range slices.Backward(sweep.RatesPerS) {
		if s := l.At(rate); s.RatePerS == rate && s.Outcome == latency.SLOMet {
			return s
		}
	}
	return l[analysis.Sustained(l, sweep.Peak())]
}

// longestLag returns the lag around which the ladder of a path ends. That is the timeout of its WAIT, if it is known.
func (p Plan) longestLag(path latency.SweptPath) time.Duration {
	limit := time.Duration(analysis.SLOsOf(latency.SeriesLock, p.SLOs)[0].LimitNS)
	return cmp.Or(time.Duration(path.WaitTimeoutNS), max(p.WaitTimeout, limit))
}

// lagBaseline returns the name of a lock that does not wait for replicas and has been measured at the rate, to show at
// the longest lag that it is not affected. It returns "" if there is none, or if one has been chosen before.
func lagBaseline(r *latency.Record, rate float64) string {
	for _, path := range r.Plan.Sweep.Paths {
		if path.WaitsForReplicas {
			continue
		}
		if c := analysis.CapacityOf(r, path); c.Lag != nil {
			break
		} else if c.Lock.At(rate).RatePerS == rate {
			return path.LockOf
		}
	}
	return ""
}

// A stepID identifies a latency.Step, and the entry that holds its rounds.
type stepID struct {
	name    string // of the path
	series  latency.Series
	rate    float64
	network results.Network
}

func (s stepID) is(e latency.Entry) bool {
	return s == stepID{e.Name(), e.Series, e.RatePerS, e.Network}
}

func (s stepID) conditions() latency.Conditions {
	c := latency.Conditions{RatePerS: s.rate, Effect: latency.EffectNone, Network: s.network}
	if s.series == latency.SeriesJob || s.series == latency.SeriesWork {
		c.Effect = latency.EffectCharge
	}
	return c
}

// clearRounds is the number of rounds from which an overload is clear, and a median is safe from one stall.
const clearRounds = 3

// needsRound reports whether some steps of a sweep that are measured together need another round.
//
// A step has its planned rounds, unless an overload ends it after three. If it has then neither met the SLO nor missed
// it in most rounds, it is extended once, and the verdict at the end of that stands.
//
// So a step has only two chances to meet the SLO, each with an error of stats.TailProbability.
func (p Plan) needsRound(r *latency.Record, c latency.Comparison) bool {
	all := func(is func(latency.Entry, latency.Step) bool) bool {
		return !slices.ContainsFunc(c.Entries, func(e *latency.Entry) bool { return !is(*e, analysis.StepOf(r, *e)) })
	}
	overloaded := func(_ latency.Entry, s latency.Step) bool {
		return s.Overloaded && s.Bottleneck != latency.BottleneckNoise
	}
	decided := func(e latency.Entry, s latency.Step) bool {
		return s.Outcome == latency.SLOMet || s.Doubt == latency.DoubtState || s.Bottleneck != "" && !s.Transient ||
			s.Bottleneck == latency.BottleneckStalls && analysis.TooSlow(e, s.SLOCheck)
	}
	planned, extended := p.stepRounds(*c.Entries[0])
	done := c.Rounds()
	return done < extended && (done != clearRounds || !all(overloaded)) && (done != planned || !all(decided))
}

// stepRounds returns how many rounds are planned for an entry of a sweep, and how many it has if it is extended.
func (p Plan) stepRounds(entry latency.Entry) (planned, extended int) {
	switch {
	case entry.Series == latency.SeriesWork: // it has no verdict
		return clearRounds, clearRounds
	case p.lagsBeyondSLO(entry): // one round shows the miss, and how many locks are still granted
		return 1, clearRounds
	case p.atUsersRate(entry):
		return p.Rounds, 3 * p.Rounds
	}
	return p.Rounds, 2 * p.Rounds
}

// atUsersRate reports whether an entry is a cell of the sweep's table.
func (p Plan) atUsersRate(entry latency.Entry) bool {
	return (entry.Series == latency.SeriesLock || entry.Series == latency.SeriesJob) &&
		slices.Contains(p.Rates, entry.RatePerS)
}

// lagsBeyondSLO is analysis.LagsBeyondSLO for an entry with an injected lag.
func (p Plan) lagsBeyondSLO(entry latency.Entry) bool {
	return entry.Series == latency.SeriesLag && slices.ContainsFunc(p.Paths, func(path workloads.Path) bool {
		swept := latency.SweptPath{WaitTimeoutNS: int64(p.waitTimeout(path))}
		return path.Label() == entry.Name() && analysis.LagsBeyondSLO(swept, entry.ReplicaRTTNS, p.SLOs)
	})
}

// waitTimeout returns the timeout of a path's WAIT, or 0 if it sends none or a lock library chooses it.
func (p Plan) waitTimeout(path workloads.Path) time.Duration {
	if !path.WaitsForReplicas() || path.Client() != nil {
		return 0
	}
	return p.WaitTimeout
}
