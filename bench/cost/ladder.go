package cost

import (
	"math"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// The functions in this file decide what a sweep measures next. They depend only on its record, so an interrupted sweep
// goes on where it has stopped.

// nextRate returns the rate of a ladder's next step, or 0 if it is complete. A ladder takes the user's rates first, and
// then doubles the rate until it is beyond a limit. After that it only tries lower rates, to narrow that limit.
func nextRate(l latency.Ladder, sweep latency.Sweep) float64 {
	met, beyond := l.Limit()
	for _, rate := range sweep.RatesPerS {
		if s := l.At(rate); s.RatePerS == 0 || s.RatePerS < rate && s.Bottleneck == latency.BottleneckNoise {
			return rate
		}
	}
	const lowestGuess = 500 // lower rates take long to yield their samples
	switch bottom, top := l[0], l[len(l)-1]; {
	case beyond == len(l) && top.RatePerS < sweep.MaxRatePerS:
		return min(max(onGrid(2*top.RatePerS), lowestGuess), sweep.MaxRatePerS)
	case met < 0 && beyond < len(l) && bottom.RatePerS >= LowRate && dependsOnRate(bottom):
		return onGrid(bottom.RatePerS / 2)
	}
	return narrow(l, func(s latency.Step) float64 { return s.RatePerS })
}

// dependsOnRate reports whether a lower rate might meet the SLO that a step has not met.
func dependsOnRate(s latency.Step) bool {
	return s.Doubt != latency.DoubtNoise && !slices.Contains([]latency.Bottleneck{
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

// nextSteps returns the entries that a sweep adds once all those of its record are complete: the next step of each
// lock, or after those, of each job, or finally of each lag.
// A ladder ends early at a step that does not fit into the budget of connections.
func (p Plan) nextSteps(r *latency.Record, fits func(sweepStep) bool) []sweepStep {
	var locks, jobs, lags []sweepStep
	sweep, network := *r.Plan.Sweep, p.Networks()[0]
	add := func(to *[]sweepStep, s sweepStep) {
		if s.rate > 0 && !slices.ContainsFunc(r.Paths, s.is) && !slices.Contains(*to, s) && fits(s) {
			*to = append(*to, s)
		}
	}
	for _, path := range sweep.Paths {
		c := analysis.CapacityOf(r, path)
		if p.Ledger && r.Plan.External() {
			add(&jobs, sweepStep{path.Name, latency.SeriesJob, nextRate(c.Job, sweep), network})
		} else if p.Ledger { // the ledger shares its CPUs with Redis, so the job's limit would be this machine's
			add(&jobs, sweepStep{path.Name, latency.SeriesWork, LowRate, network})
		}
		if path.LockOf != path.Name || len(analysis.SLOsOf(latency.SeriesLock, p.SLOs)) == 0 {
			continue
		}
		add(&locks, sweepStep{path.Name, latency.SeriesLock, nextRate(c.Lock, sweep), network})
		if !path.WaitsForReplicas || r.Plan.External() || len(c.Lock) == 0 {
			continue
		}
		if c.Lag == nil {
			c.Lag = latency.Ladder{c.Lock[analysis.Sustained(c.Lock, sweep.Peak())]}
		}
		top := c.Lag[len(c.Lag)-1]
		step := sweepStep{path.Name, latency.SeriesLag, top.RatePerS, network}
		if step.network.ReplicaRTTNS = int64(nextLag(c.Lag, p.WaitTimeout)); step.network.ReplicaRTTNS > 0 {
			add(&lags, step)
		} else if step.name = lagBaseline(r, top.RatePerS); step.name != "" && len(lags) == 0 && len(c.Lag) > 1 {
			step.network.ReplicaRTTNS = top.ReplicaRTTNS
			add(&lags, step)
		}
	}
	switch {
	case locks != nil:
		return locks
	case jobs != nil:
		return jobs
	}
	return lags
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

// A sweepStep identifies an entry of a sweep.
type sweepStep struct {
	name    string // of the path
	series  latency.Series
	rate    float64
	network results.Network
}

func (s sweepStep) is(p latency.Path) bool {
	return s == sweepStep{p.Name(), p.Series, p.RatePerS, p.Network}
}

func (s sweepStep) conditions() latency.Conditions {
	c := latency.Conditions{RatePerS: s.rate, Effect: latency.EffectNone, Network: s.network}
	if s.series == latency.SeriesJob || s.series == latency.SeriesWork {
		c.Effect = latency.EffectCharge
	}
	return c
}

// clearRounds is the number of rounds from which a miss can be clear, and a median is safe from one stall.
const clearRounds = 3

// needsRound reports whether a step of a sweep needs another round. A clear miss ends it early, to spare the servers. A
// step that has neither met the SLO nor clearly missed it gets up to twice the planned rounds, or three times at one of
// the user's rates.
func (p Plan) needsRound(c latency.Comparison) bool {
	entry, measured := *c.Paths[0], c.Rounds()
	switch {
	case p.lagsBeyondSLO(entry) && len(entry.Usable()) > 0:
		return measured == 0
	case measured < clearRounds || entry.Series == latency.SeriesWork:
		return measured < clearRounds
	}
	switch step := analysis.StepOf(entry, p.SLOs); {
	case step.Bottleneck != "" && step.Bottleneck != latency.BottleneckNoise && analysis.TooSlow(entry, step.SLOCheck):
		return measured < p.Rounds && !step.Overloaded
	case step.Outcome == latency.SLOMet:
		return p.roundsLeft(c) > 0
	case entry.Series != latency.SeriesLag && slices.Contains(p.Rates, entry.RatePerS):
		return measured < 3*p.Rounds
	}
	return measured < 2*p.Rounds
}

// lagsBeyondSLO reports whether an entry's lock waits for a replica whose lag alone exceeds an SLO or the timeout. The
// verdict is then certain, and a single round shows how many locks are still granted.
func (p Plan) lagsBeyondSLO(entry latency.Path) bool {
	return entry.Series == latency.SeriesLag && entry.Durability != nil && entry.Durability.Memory > 1 &&
		slices.ContainsFunc(p.SLOs, func(slo latency.SLO) bool {
			return entry.ReplicaRTTNS >= min(slo.LimitNS, int64(p.WaitTimeout))
		})
}
