package analysis

import (
	"math"
	"slices"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// A machine can sustain a rate and still be too close to its limit. Jobs then queue at the ledger for a CPU or for
// the disk, and a remedy that needs a little more of either seems to cost milliseconds. The functions in this file
// detect that.
//
// A path's fastest job is assumed not to have waited, so its time at the ledger, without the injected RTTs, is the
// service time. Whatever the median job takes beyond that is its wait. A short stall does not move the median, and
// still shows in the P99. Not every wait is a queue: a halted virtual CPU is slow to come back, and the more so the
// lower the rate is.

// The median job has waited too long beyond maxWait times the service time, or minWait if that is more. With random
// arrivals, the fastest job follows another on a CPU that is awake, and the median job has taken up to 1.2 ms longer
// even at rates that leave the ledger idle. If the ledger is RarelyIdle, the limit is the service time itself.
const (
	maxWait = 2
	minWait = 1500 * time.Microsecond
)

// minServiceTime is less than any ledger takes for a job.
const minServiceTime = 300 * time.Microsecond

// Saturated reports whether the path failed to sustain the rate in its solo round. That includes an invalid solo round
// in which operations timed out or never started, because such an overload can also swamp the driver.
func Saturated(e latency.Entry) bool {
	return e.Solo != nil && (e.Solo.Verdict == latency.Saturated || e.Solo.Verdict == latency.Invalid &&
		e.Solo.Censored() > 0)
}

// DiskTooBusy reports whether a path can keep a ledger that syncs busy for more than half of the time. The wait says
// little there, because group commit keeps it short even if the disk is never idle.
func DiskTooBusy(e latency.Entry) bool {
	return e.SyncsLedger() && e.RatePerS*ServiceTime(e).Seconds() > 0.5
}

// Queued reports whether the latencies of a path's jobs mainly reflect queueing for a CPU of this machine.
func Queued(e latency.Entry) bool { return e.NeedsHeadroom && !e.SyncsLedger() && Waited(e) }

// Waited reports whether a path has LongWaits in more rounds than the trimmed mean of a cost ignores.
func Waited(e latency.Entry) bool { return len(LongWaits(e)) > stats.TrimCount(len(e.Usable())) }

// LongWaits returns how long the median job waited at the ledger, for each round in which that was too long.
func LongWaits(e latency.Entry) (waits []time.Duration) {
	limit := max(maxWait*ServiceTime(e), minWait)
	if e.RarelyIdle {
		limit = ServiceTime(e)
	}
	for _, round := range e.Usable() {
		if wait := ledgerWait(e, round); wait > limit {
			waits = append(waits, wait)
		}
	}
	return waits
}

// TypicalWait returns the median wait in all rounds of a comparison's paths that have Waited, or 0 if none has. The
// LongWaits alone would stay above their limit however much the other rounds have improved.
func TypicalWait(c latency.Comparison) time.Duration {
	var waits []time.Duration
	for _, e := range c.Subjects() {
		if !Waited(*e) {
			continue
		}
		for _, round := range e.Usable() {
			waits = append(waits, ledgerWait(*e, round))
		}
	}
	if waits == nil {
		return 0
	}
	return stats.Median(waits)
}

// NoQueue reports whether jobs have waited about as long at half the rate, so that their load was not the cause. A
// queue would have shrunk by half or more, unless the ledger cannot keep up at all.
func NoQueue(full, half latency.Comparison) bool {
	behind := func(e *latency.Entry) bool { return overload(*e, latency.SpanJob) != nil }
	return 4*TypicalWait(half) > 3*TypicalWait(full) && !slices.ContainsFunc(full.Subjects(), behind)
}

// ServiceTime returns how long the ledger takes for one job of a path if there is no queue,
// without the injected RTTs. It is at least 300 µs.
func ServiceTime(e latency.Entry) time.Duration {
	fastest, rtt := fastestAtLedger(e), e.RTT(results.LedgerRTT)
	if rtt > 0 {
		trips := fastest / rtt // an upper bound, for a path whose round trips were not counted
		if counted := WorkOf(e).LedgerRoundTrips; counted != nil {
			trips = min(trips, time.Duration(math.Round(*counted)))
		}
		fastest -= trips * rtt
	}
	return max(fastest, minServiceTime)
}

// ledgerWait returns how much longer the median job of a round was at the ledger than the path's fastest.
func ledgerWait(e latency.Entry, round latency.Round) time.Duration {
	median, ok := medianEffect(round)
	fastest := fastestAtLedger(e)
	if !ok || fastest == 0 {
		return 0
	}
	return time.Duration(median.low) - fastest
}

// fastestAtLedger returns the shortest time that any job of a path spent at the ledger, or 0.
func fastestAtLedger(e latency.Entry) (fastest time.Duration) {
	for _, round := range withSolo(e) {
		span := round.Spans[latency.SpanEffect]
		// A job that failed may have ended after its first statement.
		if span.Count > 0 && round.FailedAfterAcquire == 0 && (fastest == 0 || time.Duration(span.MinNS) < fastest) {
			fastest = time.Duration(span.MinNS)
		}
	}
	return fastest
}
