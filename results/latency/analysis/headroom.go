package analysis

import (
	"math"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// A machine can sustain a rate and still be too close to its limit. Jobs then queue at the ledger for a CPU or for
// the disk, and a remedy that needs a little more of either seems to cost milliseconds. The functions in this file
// detect that.
//
// They look at how long jobs wait, because CPU utilization does not reveal waiting for the disk, the driver or
// other guests of a hypervisor. A path's fastest job is assumed not to have queued, so its time at the ledger,
// without the injected RTTs, is the service time. Whatever the median job takes beyond that is queueing. A short
// stall does not move the median, so it is not mistaken for a queue and still shows in the P99.

// The longest time that the median job may spend in a queue, as a multiple of the service time. The limit is lower
// for the solo run than for the rounds that follow it, so that a rate that passed the solo run still passes if the
// machine becomes a little slower.
const (
	maxSoloWait  = 1
	maxRoundWait = 2
)

// minServiceTime keeps the wake-up latency of an idle machine from being mistaken for a queue.
const minServiceTime = 300 * time.Microsecond

// NearLimit reports whether the jobs of a path's solo run queued, so that its rate is too high to
// measure a cost. It also reports true for a run that driver stalls have spoiled, which cannot show
// that there is headroom.
func NearLimit(p latency.Path) bool {
	return p.Solo != nil && (p.Solo.Verdict == latency.Invalid || queueing(p, *p.Solo) > maxSoloWait*ServiceTime(p))
}

// Saturated reports whether the path failed to sustain the rate in its solo run. That includes an invalid solo run
// in which operations timed out or never started, because such an overload can also swamp the driver.
func Saturated(p latency.Path) bool {
	return p.Solo != nil && (p.Solo.Verdict == latency.Saturated || p.Solo.Verdict == latency.Invalid &&
		p.Solo.Censored() > 0)
}

// Queued reports whether the latencies of a path's jobs mainly reflect queueing on this machine. It tolerates
// queueing in as many rounds as the trimmed mean of a cost ignores.
func Queued(p latency.Path) bool {
	return p.NeedsHeadroom && len(QueueWaits(p)) > stats.TrimCount(len(p.Usable()))
}

// QueueWaits returns how long the median job queued at the ledger, for each round in which that was too long.
func QueueWaits(p latency.Path) (waits []time.Duration) {
	service := ServiceTime(p)
	for _, run := range p.Usable() {
		if wait := queueing(p, run); wait > maxRoundWait*service {
			waits = append(waits, wait)
		}
	}
	return waits
}

// ServiceTime returns how long the ledger takes for one job of a path if there is no queue,
// without the injected RTTs. It is at least 300 µs.
func ServiceTime(p latency.Path) time.Duration {
	fastest, rtt := fastestAtLedger(p), p.RTT(results.LedgerRTT)
	if rtt > 0 {
		trips := fastest / rtt // an upper bound, for a path whose round trips were not counted
		if counted := WorkOf(p).LedgerRoundTrips; counted != nil {
			trips = min(trips, time.Duration(math.Round(*counted)))
		}
		fastest -= trips * rtt
	}
	return max(fastest, minServiceTime)
}

// queueing returns how much longer the median job of a run was at the ledger than the path's fastest.
func queueing(p latency.Path, run latency.Run) time.Duration {
	median, ok := medianEffect(run)
	fastest := fastestAtLedger(p)
	if !ok || fastest == 0 {
		return 0
	}
	return time.Duration(median.low) - fastest
}

// fastestAtLedger returns the shortest time that any job of a path spent at the ledger, or 0.
func fastestAtLedger(p latency.Path) (fastest time.Duration) {
	for _, run := range withSolo(p) {
		span := run.Spans[latency.SpanEffect]
		// A job that failed may have ended after its first statement.
		if span.Count > 0 && run.FailedAfterAcquire == 0 && (fastest == 0 || time.Duration(span.MinNS) < fastest) {
			fastest = time.Duration(span.MinNS)
		}
	}
	return fastest
}
