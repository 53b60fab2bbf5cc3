package latency

import (
	"math"
	"slices"
	"time"

	"lockcost/results"
)

// withSolo returns the rounds of an entry, followed by its solo round if it has one.
func (e Entry) withSolo() []Round {
	if e.Solo == nil {
		return e.Rounds
	}
	return append(slices.Clip(e.Rounds), *e.Solo)
}

// Alone returns a complete round in which the path had the servers to itself and nearly every job succeeded, or the
// zero Round. It prefers one whose jobs were all whole. Driver stalls invalidate its times, but not its counts.
func (e Entry) Alone() (best Round) {
	const nearlyAll = 0.99
	for _, r := range slices.Backward(e.withSolo()) {
		sound := r.Interleaved <= 1 && !r.Interrupted && float64(r.Granted) >= nearlyAll*float64(r.Offered)
		if sound && (r.Whole == nil || best.Whole != nil || best.Offered == 0) {
			best = r
		}
	}
	return best
}

// ServiceTime returns how long the ledger takes for one job of a path if there is no queue, without the injected RTTs.
// It assumes that the fastest job has not waited, and is at least 300 µs, which is less than any ledger takes.
func (e Entry) ServiceTime() time.Duration {
	fastest, rtt := e.fastestAtLedger(), e.RTT(results.LedgerRTT)
	if rtt > 0 {
		trips := fastest / rtt // an upper bound, for a path whose round trips were not counted
		if counted := e.Alone().Work.LedgerRoundTrips; counted != nil {
			trips = min(trips, time.Duration(math.Round(*counted)))
		}
		fastest -= trips * rtt
	}
	return max(fastest, 300*time.Microsecond)
}

// fastestAtLedger returns the shortest time that any job of a path spent at the ledger, or 0.
func (e Entry) fastestAtLedger() (fastest time.Duration) {
	for _, round := range e.withSolo() {
		span := round.Spans[SpanEffect]
		// A job that failed may have ended after its first statement.
		if span.Count > 0 && round.FailedAfterAcquire == 0 && (fastest == 0 || time.Duration(span.MinNS) < fastest) {
			fastest = time.Duration(span.MinNS)
		}
	}
	return fastest
}
