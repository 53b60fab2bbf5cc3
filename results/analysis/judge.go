package analysis

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"lockcost/results"
	"lockcost/results/units"
)

// The thresholds of a verdict.
const (
	maxExcludedRatio    = 0.50 // of the operations were excluded after driver stalls
	minAchievedRatio    = 0.99 // of the rate that was due must be achieved
	maxRedisUtilization = 0.90 // of the time; the kernel stops a real-time process at 95 %
	maxUnstartedRatio   = 0.10 // of the operations did not start in the window, although workers were idle
	maxPoolWaitRatio    = 0.10 // of the acquire response was spent waiting for a connection
)

// Classify says whether the run's numbers count, and if not, why. It uses only the
// record.
//
// If the driver stood still for a moment, the run still counts, but some
// percentiles get wider bounds. A run is invalid only if none of its numbers can be
// used: the driver stood still for most of it, or did not start the operations that
// were due. A run is saturated if the system did not keep up. If both are true, the
// run is invalid and has the reasons for both. Judge does not check the rate of an
// interrupted run.
func Classify(r results.Run, p results.Path, plan results.Plan) (results.Verdict, []string) {
	c := classifier{run: r, plan: plan, lockless: p.Lockless()}
	c.invalidIf(r.ProxyFault != "", "%s", r.ProxyFault)
	stats := r.Driver
	c.invalidIf(stats.Overflow > 0, "%d samples were outside the histograms' range", stats.Overflow)
	c.invalidIf(float64(stats.Excluded) > maxExcludedRatio*float64(r.Offered),
		"too many driver stalls: %d of %d operations were excluded", stats.Excluded, r.Offered)
	c.checkRate()
	c.checkTimeouts()
	c.checkRedisCPU()
	if p.Path != results.NullPath {
		c.checkPools()
	}
	switch {
	case len(c.invalid) > 0:
		return results.Invalid, slices.Concat(c.invalid, c.saturated, failures(r))
	case len(c.saturated) > 0:
		return results.Saturated, append(c.saturated, failures(r)...)
	case failures(r) != nil:
		return results.Failing, failures(r)
	}
	return results.Valid, []string{}
}

// classifier collects the reasons why one run does not count.
type classifier struct {
	run       results.Run
	plan      results.Plan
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

// latencySpan returns the span to compare the wait for connections with. That is
// acquire, or the next span with a percentile if too few locks were granted.
func (c *classifier) latencySpan() (results.SpanName, results.Span, bool) {
	for _, name := range []results.SpanName{results.SpanAcquire, results.SpanJob, results.SpanRefused, results.SpanFailed} {
		if name == results.SpanAcquire && c.lockless {
			continue
		}
		span := c.run.Spans[name]
		if _, _, ok := span.Highest(); ok {
			return name, span, true
		}
	}
	return "", results.Span{}, false
}

// checkRate compares the operations that completed inside the window with those that
// were due. The missing ones were still in flight, waited in a growing backlog, or
// expired. If the driver did not start them in time, the driver is at fault.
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
		// If the driver stands still near the end, some operations are not started.
		// The others still count.
		c.invalidIf(missing > maxUnstartedRatio*target*seconds, "%s, with workers idle", achieved)
		return
	}
	c.saturatedIf(true, "%s: %d operations were in flight when the window began, and %d when it ended",
		achieved, stats.InFlightAtStart, stats.InFlightAtEnd)
}

// targetRate is the rate of the schedule, per second. For random arrivals and for
// slices it follows from the number of operations that were offered.
func targetRate(r results.Run, plan results.Plan) float64 {
	if (plan.Arrivals == "poisson" || r.Interleaved > 1) && plan.DurationNS > 0 {
		return float64(r.Offered) / (float64(plan.DurationNS) / 1e9)
	}
	return plan.ShardRate()
}

// checkTimeouts judges operations that never started or that timed out. If operations had
// to wait for a worker, the system is at fault, otherwise the driver.
func (c *classifier) checkTimeouts() {
	stats := c.run.Driver
	if c.run.Expired > 0 {
		c.invalidIf(stats.Queued == 0, "%d slots expired with workers idle", c.run.Expired)
		c.saturatedIf(stats.Queued > 0, "%d of %d slots expired, with all workers inside operations",
			c.run.Expired, c.run.Offered)
	}
	tolerance := (1 - minAchievedRatio) * float64(c.run.Offered)
	timeouts := c.run.Censored() - c.run.Expired

	c.saturatedIf(float64(timeouts) > tolerance, "%d of %d operations timed out", timeouts, c.run.Offered)
	if len(c.saturated) > 0 || float64(stats.Queued) > tolerance {
		c.checkWorkers()
	}
}

// checkWorkers adds a reason if there were too few workers. Each operation can keep a
// worker busy for the timeout plus the hold.
func (c *classifier) checkWorkers() {
	seconds := float64(c.plan.OpTimeoutNS+c.plan.HoldNS) / 1e9
	needed := math.Ceil(c.plan.ShardRate() * seconds)
	stats := c.run.Driver
	c.saturatedIf(stats.Queued > 0 && float64(stats.Workers) < needed,
		"workers: %d are fewer than the %.0f that the rate, the timeout and the hold may need, and %d slots waited for one",
		stats.Workers, needed, stats.Queued)
}

// checkRedisCPU looks for a Redis server whose CPU time is nearly used up.
func (c *classifier) checkRedisCPU() {
	for _, name := range slices.Sorted(maps.Keys(c.run.Resources)) {
		switch results.RoleOf(name) {
		case "primary", "replica", "independent":
			if cpu := c.run.Resources[name].CPUNS; cpu != nil {
				busy := *cpu * c.run.AchievedPerS / 1e9
				c.saturatedIf(busy > maxRedisUtilization, "%s was busy for %s of the time", name, units.Percent(busy))
			}
		}
	}
}

// checkPools adds a reason if a connection pool was too small. It names the pool that
// operations waited for longest, if that pool has fewer connections than there are
// workers.
func (c *classifier) checkPools() {
	at := results.P99
	name, span, ok := c.latencySpan()
	stats := c.run.Driver
	pool, size := "lock client", stats.PoolSize
	if stats.LedgerPoolWaitNS > stats.PoolWaitNS {
		pool, size = "ledger", stats.LedgerPoolSize
		at = results.P50                                         // this pool is small on purpose, and every stall exhausts it
		if total, found := c.run.Spans[results.SpanJob]; found { // the acquire does not use the ledger's pool
			name, span = results.SpanJob, total
		}
	}
	wait, okWait := c.run.Spans[results.SpanPoolWait].At(at)
	latency, okLatency := span.At(at)
	if !ok || !okWait || !okLatency || float64(wait) <= maxPoolWaitRatio*float64(latency) {
		return
	}
	c.saturatedIf(size > 0 && size < stats.Workers,
		"pool: operations waited %s for a connection at %s, over a tenth of the %s latency of %s; the %s has %d connections for %d workers",
		units.Duration(wait), at.Title(), name, units.Duration(latency), pool, size, stats.Workers)
}

// failures returns a reason for each way in which too many operations failed fast.
func failures(r results.Run) (reasons []string) {
	tolerance := MaxErrorRatio * float64(r.Offered)
	if failed := r.Failed() - (r.Censored() - r.Expired); float64(failed) > tolerance {
		reasons = append(reasons, fmt.Sprintf("%d of %d operations failed", failed, r.Offered))
	}
	if float64(r.Unreplicated) > tolerance {
		reasons = append(reasons, fmt.Sprintf("%d of %d locks were not acknowledged by enough replicas", r.Unreplicated, r.Offered))
	}
	return reasons
}

// FirstReason returns the first reason of the first complete run with this verdict,
// or "" if there is no such run.
func FirstReason(runs []results.Run, v results.Verdict) string {
	for _, run := range runs {
		if run.Verdict == v && !run.Interrupted {
			if len(run.Reasons) > 0 {
				return run.Reasons[0]
			}
			return string(v)
		}
	}
	return ""
}
