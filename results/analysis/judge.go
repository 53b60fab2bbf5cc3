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
	awayShare = 0.50 // of the operations were excluded after driver stalls
	rateShare = 0.99 // of the rate that was due must be achieved
	redisBusy = 0.90 // of the time; the kernel stops a real-time process at 95 %
	idleShare = 0.10 // of the operations did not start in the window, although workers were idle
	poolShare = 0.10 // of the acquire response was spent waiting for a connection
)

// Judge says whether the run's numbers count, and if not, why. It uses only the
// record.
//
// If the driver stood still for a moment, the run still counts, but some
// percentiles get wider bounds. A run is invalid only if none of its numbers can be
// used: the driver stood still for most of it, or did not start the operations that
// were due. A run is saturated if the system did not keep up. If both are true, the
// run is invalid and has the reasons for both. Judge does not check the rate of an
// interrupted run.
func Judge(r results.Run, p results.Path, plan results.Plan) (results.Verdict, []string) {
	j := judgement{run: r, plan: plan, lockless: p.Lockless()}
	j.faultIf(r.ProxyFault != "", "%s", r.ProxyFault)
	in := r.Instrument
	j.faultIf(in.Overflow > 0, "%d samples were outside the histograms' range", in.Overflow)
	j.faultIf(float64(in.Excluded) > awayShare*float64(r.Offered),
		"too many driver stalls: %d of %d operations were excluded", in.Excluded, r.Offered)
	j.rate()
	j.expired()
	j.redis()
	if p.Path != results.NullPath {
		j.pool()
	}
	switch {
	case len(j.invalid) > 0:
		return results.Invalid, slices.Concat(j.invalid, j.saturated, failures(r))
	case len(j.saturated) > 0:
		return results.Saturated, append(j.saturated, failures(r)...)
	case failures(r) != nil:
		return results.Failing, failures(r)
	}
	return results.Valid, []string{}
}

// judgement collects the reasons why one run does not count.
type judgement struct {
	run       results.Run
	plan      results.Plan
	invalid   []string
	saturated []string
	lockless  bool // the path takes no lock
}

func (j *judgement) faultIf(fault bool, format string, args ...any) {
	if fault {
		j.invalid = append(j.invalid, fmt.Sprintf(format, args...))
	}
}

func (j *judgement) saturatedIf(limit bool, format string, args ...any) {
	if limit {
		j.saturated = append(j.saturated, fmt.Sprintf(format, args...))
	}
}

// response returns the span to compare the wait for connections with. That is
// acquire, or the next span with a percentile if too few locks were granted.
func (j *judgement) response() (results.SpanName, results.Span, bool) {
	for _, name := range []results.SpanName{results.SpanAcquire, results.SpanJob, results.SpanRefused, results.SpanFailed} {
		if name == results.SpanAcquire && j.lockless {
			continue
		}
		span := j.run.Spans[name]
		if _, _, ok := span.Highest(); ok {
			return name, span, true
		}
	}
	return "", results.Span{}, false
}

// rate compares the operations that completed inside the window with those that
// were due. The missing ones were still in flight, waited in a growing backlog, or
// expired. If the driver did not start them in time, the driver is at fault.
func (j *judgement) rate() {
	seconds := float64(j.plan.DurationNS) / 1e9
	due := dueRate(j.run, j.plan)
	missing := (due - j.run.AchievedPerS) * seconds
	in := j.run.Instrument
	// Even if the system keeps up, the numbers in flight at the start and at the
	// end differ by chance.
	chance := 1 + 3*math.Sqrt(float64(in.InFlightAtStart+in.InFlightAtEnd))
	if j.run.Interrupted || missing <= max((1-rateShare)*due*seconds, chance) {
		return
	}
	achieved := fmt.Sprintf("%s/s of %s/s were achieved", units.Rate(j.run.AchievedPerS), units.Rate(due))
	if idle := float64(in.LateAtEnd); idle > missing/2 || in.InFlightAtEnd == 0 && j.run.Expired == 0 {
		// If the driver stands still near the end, some operations are not started.
		// The others still count.
		j.faultIf(missing > idleShare*due*seconds, "%s, with workers idle", achieved)
		return
	}
	j.saturatedIf(true, "%s: %d operations were in flight when the window began, and %d when it ended",
		achieved, in.InFlightAtStart, in.InFlightAtEnd)
}

// dueRate is the rate of the schedule, per second. For random arrivals and for
// slices it follows from the number of operations that were offered.
func dueRate(r results.Run, plan results.Plan) float64 {
	if (plan.Arrivals == "poisson" || r.Interleaved > 1) && plan.DurationNS > 0 {
		return float64(r.Offered) / (float64(plan.DurationNS) / 1e9)
	}
	return plan.OwnRate()
}

// expired judges operations that never started or that timed out. If operations had
// to wait for a worker, the system is at fault, otherwise the driver.
func (j *judgement) expired() {
	in := j.run.Instrument
	if j.run.Expired > 0 {
		j.faultIf(in.Queued == 0, "%d slots expired with workers idle", j.run.Expired)
		j.saturatedIf(in.Queued > 0, "%d of %d slots expired, with all workers inside operations",
			j.run.Expired, j.run.Offered)
	}
	few := (1 - rateShare) * float64(j.run.Offered)
	timeouts := j.run.Censored() - j.run.Expired

	j.saturatedIf(float64(timeouts) > few, "%d of %d operations timed out", timeouts, j.run.Offered)
	if len(j.saturated) > 0 || float64(in.Queued) > few {
		j.workers()
	}
}

// workers adds a reason if there were too few workers. Each operation can keep a
// worker busy for the timeout plus the hold.
func (j *judgement) workers() {
	seconds := float64(j.plan.OpTimeoutNS+j.plan.HoldNS) / 1e9
	needed := math.Ceil(j.plan.OwnRate() * seconds)
	in := j.run.Instrument
	j.saturatedIf(in.Queued > 0 && float64(in.Workers) < needed,
		"workers: %d are fewer than the %.0f that the rate, the timeout and the hold may need, and %d slots waited for one",
		in.Workers, needed, in.Queued)
}

// redis looks for a Redis server whose CPU time is nearly used up.
func (j *judgement) redis() {
	for _, name := range slices.Sorted(maps.Keys(j.run.Resources)) {
		switch results.RoleOf(name) {
		case "primary", "replica", "independent":
			if cpu := j.run.Resources[name].CPUNS; cpu != nil {
				busy := *cpu * j.run.AchievedPerS / 1e9
				j.saturatedIf(busy > redisBusy, "%s was busy for %s of the time", name, units.Percent(busy))
			}
		}
	}
}

// pool adds a reason if a connection pool was too small. It names the pool that
// operations waited for longest, if that pool has fewer connections than there are
// workers.
func (j *judgement) pool() {
	at := results.P99
	name, span, ok := j.response()
	in := j.run.Instrument
	pool, size := "lock client", in.PoolSize
	if in.LedgerPoolWaitNS > in.PoolWaitNS {
		pool, size = "ledger", in.LedgerPoolSize
		at = results.P50                                         // this pool is small on purpose, and every stall exhausts it
		if total, there := j.run.Spans[results.SpanJob]; there { // the acquire does not use the ledger's pool
			name, span = results.SpanJob, total
		}
	}
	wait, okWait := j.run.Spans[results.SpanPoolWait].At(at)
	response, okResponse := span.At(at)
	if !ok || !okWait || !okResponse || float64(wait) <= poolShare*float64(response) {
		return
	}
	j.saturatedIf(size > 0 && size < in.Workers,
		"pool: operations waited %s for a connection at %s, over a tenth of the %s latency of %s; the %s has %d connections for %d workers",
		units.Duration(wait), at.Title(), name, units.Duration(response), pool, size, in.Workers)
}

// failures returns a reason for each way in which too many operations failed fast.
func failures(r results.Run) (reasons []string) {
	few := MaxErrorShare * float64(r.Offered)
	if failed := r.Failed() - (r.Censored() - r.Expired); float64(failed) > few {
		reasons = append(reasons, fmt.Sprintf("%d of %d operations failed", failed, r.Offered))
	}
	if float64(r.Unreplicated) > few {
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
