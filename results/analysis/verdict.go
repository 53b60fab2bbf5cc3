package analysis

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"lockcost/results"
	"lockcost/results/units"
)

// MaxErrorRatio is the share of a path's operations that may fail before its result
// is inconclusive.
const MaxErrorRatio = 0.01

// The thresholds of a verdict.
const (
	maxExcludedRatio    = 0.50 // share of the operations that are excluded after driver stalls
	minAchievedRatio    = 0.99 // achieved rate divided by the target rate
	maxRedisUtilization = 0.90 // CPU utilization; the kernel stops a real-time process at 95 %
	maxUnstartedRatio   = 0.10 // share of the operations that did not start although workers were idle
	maxPoolWaitRatio    = 0.10 // share of the acquire latency that is spent waiting for a connection
)

// SetVerdicts classifies the job and the acquire of a run.
func SetVerdicts(r *results.Run, p results.Path, plan results.Plan) {
	r.Verdict, r.Reasons = Classify(*r, p, plan, results.SpanJob)
	r.AcquireVerdict, r.AcquireReasons = Classify(*r, p, plan, results.SpanAcquire)
}

// Classify returns the verdict of a run's acquire or job, and the reasons for it.
//
// A short driver stall only widens the bounds of some percentiles. A run is invalid if the
// driver stalled for most of it or failed to start its operations, and saturated if the
// system did not keep up. Invalid takes precedence and carries both sets of reasons. The
// rate of an interrupted run is not checked.
func Classify(r results.Run, p results.Path, plan results.Plan, span results.SpanName) (results.Verdict, []string) {
	c := classifier{run: r, plan: plan, span: span, lockless: p.Lockless()}
	c.invalidIf(r.ProxyFault != "", "%s", r.ProxyFault)
	stats := r.Driver
	c.invalidIf(stats.Overflow > 0, "%d samples were outside the histograms' range", stats.Overflow)
	c.invalidIf(float64(stats.Excluded) > maxExcludedRatio*float64(r.Offered),
		"too many driver stalls: %d of %d operations of a round were excluded", stats.Excluded, r.Offered)
	c.checkRate()
	c.checkTimeouts()
	c.checkRedisCPU()
	if p.Path != results.NullPath && r.Contention == nil { // with hot keys, a full pool is part of the result
		c.checkPools()
	}
	switch {
	case len(c.invalid) > 0:
		return results.Invalid, slices.Concat(c.invalid, c.saturated, c.failures())
	case len(c.saturated) > 0:
		return results.Saturated, append(c.saturated, c.failures()...)
	case c.failures() != nil:
		return results.Failing, c.failures()
	}
	return results.Valid, []string{}
}

// classifier collects the reasons for a verdict.
type classifier struct {
	run       results.Run
	plan      results.Plan
	span      results.SpanName
	invalid   []string
	saturated []string
	lockless  bool // the path takes no lock
}

func (c *classifier) invalidIf(cond bool, format string, args ...any) {
	if cond {
		c.invalid = append(c.invalid, fmt.Sprintf(format, args...))
	}
}

func (c *classifier) saturatedIf(cond bool, format string, args ...any) {
	if cond {
		c.saturated = append(c.saturated, fmt.Sprintf(format, args...))
	}
}

// latencySpan returns the span to compare the pool wait with: acquire, or the next span
// with enough samples. It returns "" if there is none.
func (c *classifier) latencySpan() results.SpanName {
	names := []results.SpanName{results.SpanAcquire, results.SpanJob, results.SpanRefused, results.SpanFailed}
	for _, name := range names {
		if c.run.Spans[name].P50NS != nil && (name != results.SpanAcquire || !c.lockless) {
			return name
		}
	}
	return ""
}

// checkRate compares the achieved rate with the target. A shortfall makes the run invalid
// if the driver caused it, and saturated otherwise.
func (c *classifier) checkRate() {
	seconds := float64(c.plan.DurationNS) / 1e9
	target := targetRate(c.run, c.plan)
	missing := (target - c.run.AchievedPerS) * seconds
	stats := c.run.Driver
	// Even if the system keeps up, the numbers in flight at the start and at the
	// end differ by chance.
	noise := 1 + 3*math.Sqrt(float64(stats.InFlightAtStart+stats.InFlightAtEnd))
	if c.run.Interrupted || missing <= max((1-minAchievedRatio)*target*seconds, noise) {
		return
	}
	achieved := fmt.Sprintf("%s/s of %s/s were achieved", units.Rate(c.run.AchievedPerS), units.Rate(target))
	if idle := float64(stats.LateAtEnd); idle > missing/2 || stats.InFlightAtEnd == 0 && c.run.Expired == 0 {
		// A driver stall near the end leaves some operations unstarted. The rest still count.
		c.invalidIf(missing > maxUnstartedRatio*target*seconds, "%s, with workers idle", achieved)
		return
	}
	// A slow lock server delays acquires and releases alike, so many of the operations in flight are still
	// acquiring. With a slow ledger, hardly any are.
	slowLock := 4*stats.AcquiringAtEnd >= stats.InFlightAtEnd
	if c.run.Contention != nil { // a hot key's queue varies too much for this check; see keyOverload
		return
	}
	c.saturatedIf(slowLock || !c.span.InAcquire(),
		"%s: %d operations were in flight when the window began, and %d when it ended",
		achieved, stats.InFlightAtStart, stats.InFlightAtEnd)
}

// targetRate returns the rate that the run should have achieved, per second. With random arrivals or interleaved
// paths, it is computed from the number of operations that were offered.
func targetRate(r results.Run, plan results.Plan) float64 {
	if (plan.Arrivals == "poisson" || r.Interleaved > 1) && plan.DurationNS > 0 {
		return float64(r.Offered) / (float64(plan.DurationNS) / 1e9)
	}
	return plan.DriverRate()
}

// checkTimeouts checks for operations that never started or timed out. They indicate
// saturation if all workers were busy, and a driver fault otherwise.
func (c *classifier) checkTimeouts() {
	stats := c.run.Driver
	if c.run.Expired > 0 {
		c.invalidIf(stats.Queued == 0, "%d operations expired with workers idle", c.run.Expired)
		c.saturatedIf(stats.Queued > 0, "%d of %d operations expired with all workers busy",
			c.run.Expired, c.run.Offered)
	}
	tolerance := (1 - minAchievedRatio) * float64(c.run.Offered)
	_, timedOut := c.run.FailedIn(c.span)
	c.saturatedIf(float64(timedOut) > tolerance, "%d of %d operations timed out", timedOut, c.run.Offered)
	if len(c.saturated) > 0 || float64(stats.Queued) > tolerance {
		c.checkWorkers()
	}
}

// checkWorkers checks that there are enough workers for every operation to last the
// timeout plus the hold time.
func (c *classifier) checkWorkers() {
	seconds := float64(c.plan.OpTimeoutNS+c.plan.HoldNS) / 1e9
	needed := math.Ceil(c.plan.DriverRate() * seconds)
	stats := c.run.Driver
	c.saturatedIf(stats.Queued > 0 && float64(stats.Workers) < needed,
		"workers: %d, but rate × (timeout + hold) needs %.0f; %d operations were queued",
		stats.Workers, needed, stats.Queued)
}

// checkRedisCPU checks for a CPU-bound Redis server.
func (c *classifier) checkRedisCPU() {
	for _, name := range slices.Sorted(maps.Keys(c.run.CPUNS)) {
		switch results.RoleOf(name) {
		case results.RolePrimary, results.RoleReplica, results.RoleRedlock:
			busy := c.run.CPUNS[name] * c.run.AchievedPerS / 1e9
			c.saturatedIf(busy > maxRedisUtilization, "%s was busy for %s of the time", name, units.Percent(busy))
		}
	}
}

// checkPools checks whether the connection pool with the longest wait was too small.
func (c *classifier) checkPools() {
	const at = results.P50 // not the P99, because any long stall of a server exhausts the pool
	name := c.latencySpan()
	stats := c.run.Driver
	pool, size := "lock client", stats.PoolSize
	if stats.LedgerPoolWaitNS > stats.PoolWaitNS {
		if c.span.InAcquire() {
			return
		}
		pool, size = "ledger", stats.LedgerPoolSize
		if _, found := c.run.Spans[results.SpanJob]; found {
			name = results.SpanJob
		}
	}
	wait, okWait := c.run.Spans[results.SpanPoolWait].At(at)
	latency, okLatency := c.run.Spans[name].At(at)
	if !okWait || !okLatency || float64(wait) <= maxPoolWaitRatio*float64(latency) {
		return
	}
	advice := ""
	if c.plan.Env == "external" {
		advice = "; see --max-connections"
	}
	c.saturatedIf(size > 0 && size < stats.Workers,
		"pool: operations waited %s for a connection at %s, over a tenth of the %s latency of %s; "+
			"the %s has %d connections for %d workers%s",
		units.Duration(wait), at.Title(), name, units.Duration(latency), pool, size, stats.Workers, advice)
}

// failures returns a reason if too many operations failed with an error other than a timeout, and another if too
// many locks were not replicated.
func (c *classifier) failures() (reasons []string) {
	r := c.run
	tolerance := MaxErrorRatio * float64(r.Offered)
	if failed, timedOut := r.FailedIn(c.span); float64(failed-timedOut) > tolerance {
		reasons = append(reasons, fmt.Sprintf("%d of %d operations failed", failed-timedOut, r.Offered))
	}
	if float64(r.Unreplicated) > tolerance {
		reasons = append(reasons, fmt.Sprintf("%d of %d locks were not acknowledged by enough replicas",
			r.Unreplicated, r.Offered))
	}
	return reasons
}

// FirstReason returns the first reason of the first complete run in which the span has
// this verdict, or "" if there is no such run.
func FirstReason(runs []results.Run, span results.SpanName, v results.Verdict) string {
	for _, run := range runs {
		if verdict, reasons := run.VerdictOf(span); verdict == v && !run.Interrupted {
			if len(reasons) > 0 {
				return reasons[0]
			}
			return string(v)
		}
	}
	return ""
}
