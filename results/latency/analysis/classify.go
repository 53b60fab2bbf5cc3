package analysis

import (
	"math"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
)

// MaxErrorRatio is the share of a path's operations that may fail before its result
// is inconclusive.
const MaxErrorRatio = 0.01

// The thresholds of a verdict.
const (
	maxExcludedRatio    = 0.50 // share of the operations that are excluded after driver stalls
	minAchievedRatio    = 0.99 // achieved rate divided by the target rate
	maxRedisUtilization = 0.90 // share of a CPU
	maxUnstartedRatio   = 0.10 // share of the operations that did not start although workers were idle
	maxPoolWaitRatio    = 0.10 // share of the acquire latency that is spent waiting for a connection
	littleCPU           = 0.5  // share of its CPUs below which the driver has not stalled itself
)

// SetVerdicts classifies the job and the acquire of a round.
func SetVerdicts(r *latency.Round, e latency.Entry, plan latency.Plan) {
	r.Verdict, r.Reasons = Classify(*r, e, plan, latency.SpanJob)
	r.AcquireVerdict, r.AcquireReasons = Classify(*r, e, plan, latency.SpanAcquire)
}

// Classify returns the verdict of a round's acquire or job, and the reasons for it.
//
// A short driver stall only widens the bounds of some percentiles. A round is invalid if the
// driver stalled itself for most of it or failed to start its operations, and saturated if the
// system did not keep up. Invalid takes precedence and carries both sets of reasons. The
// rate of an interrupted round is not checked.
func Classify(r latency.Round, e latency.Entry, plan latency.Plan, span latency.SpanName,
) (latency.Verdict, []latency.Reason) {
	c := classifier{round: r, plan: plan, span: span, lockless: e.Lockless()}
	c.invalid.addIf(r.ProxyFault != "", latency.ReasonProxy)
	c.invalid.addIf(r.Driver.Overflow > 0, latency.ReasonOverflow)
	c.invalid.addIf(spoiledByStalls(r), latency.ReasonDriverStalls)
	c.checkRate()
	c.checkTimeouts()
	c.checkRedisCPU()
	if e.Path != latency.NullPath && r.Contention == nil { // with hot keys, a full pool is part of the result
		c.checkPools()
	}
	failed, timedOut := r.FailedIn(span)
	c.failing.addIf(float64(failed-timedOut) > MaxErrorRatio*float64(r.CountsOf(span).Offered), latency.ReasonErrors)
	c.failing.addIf(float64(r.Unreplicated) > MaxErrorRatio*float64(r.Offered), latency.ReasonUnreplicated)

	switch all := slices.Concat(c.invalid, c.saturated, c.failing); {
	case c.invalid != nil:
		return latency.Invalid, all
	case c.saturated != nil:
		return latency.Saturated, all
	case c.failing != nil:
		return latency.Failing, all
	}
	return latency.Valid, nil
}

// spoiledByStalls reports whether the driver's own stalls hit most operations of a round. A driver that is starved of
// CPU time also lets operations time out, and those are never excluded, so there only the successful ones are compared.
// A driver that a server's timeouts keep busy starts its operations late too, but is not starved.
func spoiledByStalls(r latency.Round) bool {
	const nearlyAll, longLag = 0.9, 10 * time.Millisecond
	lag, _ := r.Spans[latency.SpanLag].At(results.P50)
	starved := r.Censored() > 0 && lag > int64(longLag) && r.Driver.CPUBusyRatio < littleCPU
	excluded := float64(r.Driver.Excluded - r.Driver.ExcludedDisturbed)
	return excluded > maxExcludedRatio*float64(r.Offered) || starved && excluded >= nearlyAll*float64(r.Granted)
}

// Starved reports whether a round is invalid because the driver was kept from a CPU of which it needed little.
func Starved(r latency.Round) bool {
	return slices.Contains(r.Reasons, latency.ReasonDriverStalls) && r.Driver.CPUBusyRatio < littleCPU
}

// classifier collects the reasons for a verdict.
type classifier struct {
	round    latency.Round
	plan     latency.Plan
	span     latency.SpanName
	lockless bool // the path takes no lock

	invalid, saturated, failing reasonSet
}

type reasonSet []latency.Reason

func (s *reasonSet) addIf(cond bool, reason latency.Reason) {
	if cond && !slices.Contains(*s, reason) {
		*s = append(*s, reason)
	}
}

// latencySpan returns the span to compare the pool wait with: acquire, or the next span
// with enough samples. It returns "" if there is none.
func (c *classifier) latencySpan() latency.SpanName {
	names := []latency.SpanName{latency.SpanAcquire, latency.SpanJob, latency.SpanRefused}
	for _, name := range names {
		if c.round.Spans[name].P50NS != nil && (name != latency.SpanAcquire || !c.lockless) {
			return name
		}
	}
	return ""
}

// checkRate compares the achieved rate with the target. A shortfall makes the round invalid
// if the driver caused it, and saturated otherwise.
func (c *classifier) checkRate() {
	seconds := float64(c.plan.DurationNS) / 1e9
	target := targetRate(c.round, c.plan)
	missing := (target - c.round.AchievedPerS) * seconds
	stats := c.round.Driver
	// Even if the system keeps up, the numbers in flight at the start and at the
	// end differ by chance.
	noise := 1 + 3*math.Sqrt(float64(stats.InFlightAtStart+stats.InFlightAtEnd))
	if c.round.Interrupted || missing <= max((1-minAchievedRatio)*target*seconds, noise) {
		return
	}
	if idle := float64(stats.LateAtEnd); idle > missing/2 || stats.InFlightAtEnd == 0 && c.round.Expired == 0 {
		// A driver stall near the end leaves some operations unstarted. The rest still count.
		c.invalid.addIf(missing > maxUnstartedRatio*target*seconds, latency.ReasonDriverLate)
		return
	}
	// A slow lock server delays acquires and releases alike, so many of the operations in flight are still
	// acquiring. With a slow ledger, hardly any are.
	slowLock := 4*stats.AcquiringAtEnd >= stats.InFlightAtEnd
	if c.round.Contention != nil { // a hot key's queue varies too much for this check; see overload
		return
	}
	c.saturated.addIf(slowLock || !c.span.InAcquire(), latency.ReasonBacklog)
}

// targetRate returns the rate that the round should have achieved, per second. With random arrivals or interleaved
// paths, it is computed from the number of operations that were offered.
func targetRate(r latency.Round, plan latency.Plan) float64 {
	if (plan.Arrivals == "poisson" || r.Interleaved > 1) && plan.DurationNS > 0 {
		return float64(r.Offered) / (float64(plan.DurationNS) / 1e9)
	}
	return plan.DriverRate()
}

// checkTimeouts checks for operations that never started or timed out. They indicate
// saturation if all workers were busy, and a driver fault otherwise.
func (c *classifier) checkTimeouts() {
	stats := c.round.Driver
	if c.round.Expired > 0 {
		c.invalid.addIf(stats.Queued == 0, latency.ReasonDriverLate)
		c.saturated.addIf(stats.Queued > 0, latency.ReasonTimeouts)
	}
	tolerance := (1 - minAchievedRatio) * float64(c.round.Offered)
	_, timedOut := c.round.FailedIn(c.span)
	c.saturated.addIf(float64(timedOut) > (1-minAchievedRatio)*float64(c.round.CountsOf(c.span).Offered),
		latency.ReasonTimeouts)
	if len(c.saturated) > 0 || float64(stats.Queued) > tolerance {
		c.checkWorkers()
	}
}

// checkWorkers checks that there are enough workers for every operation to last the
// timeout plus the hold time.
func (c *classifier) checkWorkers() {
	seconds := float64(c.plan.OpTimeoutNS+c.plan.HoldNS) / 1e9
	needed := math.Ceil(c.plan.DriverRate() * seconds)
	stats := c.round.Driver
	c.saturated.addIf(stats.Queued > 0 && float64(stats.Workers) < needed, latency.ReasonWorkers)
}

// checkRedisCPU checks for a CPU-bound Redis server.
func (c *classifier) checkRedisCPU() {
	for name, ns := range c.round.CPUNS {
		switch results.RoleOf(name) {
		case results.RolePrimary, results.RoleReplica, results.RoleRedlock:
			busy := ns * c.round.AchievedPerS / 1e9
			c.saturated.addIf(busy > maxRedisUtilization, latency.ReasonRedisCPU)
		}
	}
}

// checkPools checks whether the connection pool with the longest wait was too small.
func (c *classifier) checkPools() {
	const at = results.P50 // not the P99, because any long stall of a server exhausts the pool
	name := c.latencySpan()
	stats := c.round.Driver
	fewestBusy := c.plan.DriverRate() * float64(stats.MinUseNS) / 1e9 // by Little's law
	c.saturated.addIf(stats.PoolWaitNS > 0 && fewestBusy > float64(stats.PoolSize), latency.ReasonPoolTooSmall)

	reason, size := latency.ReasonPoolWait, stats.PoolSize
	if stats.LedgerPoolWaitNS > stats.PoolWaitNS {
		if c.span.InAcquire() {
			return
		}
		reason, size = latency.ReasonLedgerPoolWait, stats.LedgerPoolSize
		if _, found := c.round.Spans[latency.SpanJob]; found {
			name = latency.SpanJob
		}
	}
	const stable = 0.85 // the utilization below which the queue of the user's own pool is just part of the latency
	if reason == latency.ReasonPoolWait && (c.plan.Pool > 0 || c.plan.SharedConnection) &&
		c.plan.DriverRate()*float64(stats.MeanUseNS)/1e9 < stable*float64(size) {
		return
	}
	wait, okWait := c.round.Spans[latency.SpanPoolWait].At(at)
	measured, okLatency := c.round.Spans[name].At(at)
	if !okWait || !okLatency || float64(wait) <= maxPoolWaitRatio*float64(measured) {
		return
	}
	c.saturated.addIf(size > 0 && size < stats.Workers, reason)
}

// hasReason reports whether the verdict of a round's span has a reason.
func hasReason(round latency.Round, span latency.SpanName, reason latency.Reason) bool {
	_, reasons := round.VerdictOf(span)
	return slices.Contains(reasons, reason)
}
