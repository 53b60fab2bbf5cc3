package analysis

import (
	"cmp"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
)

// hotKeyOf computes a path's results on the hot keys, or returns nil if no job had a hot key. It requires that
// e.Summary has been computed.
func hotKeyOf(e latency.Entry) *latency.HotKey {
	var c latency.Contention
	var requests, handOvers, handOverNS float64
	for _, round := range e.Usable() {
		if round.Contention == nil {
			continue
		}
		c.Add(*round.Contention)
		requests += hotRequests(e, round)
		span := round.Spans[latency.SpanHandOver]
		handOvers += float64(span.Count)
		handOverNS += float64(span.Count) * float64(span.MeanNS)
	}
	if c.Jobs == 0 {
		return nil
	}
	per := func(n float64, total int64) float64 {
		if total == 0 {
			return 0
		}
		return n / float64(total)
	}
	// If retries overload a server, every job holds the key for longer. That is a limit of the server and not of
	// the key, so use the holding time of the solo round if it is shorter.
	serviceNS := per(float64(c.ServiceNS), c.Granted)
	if e.Solo != nil {
		if alone := e.Solo.Spans[latency.SpanJob].MeanNS - e.Solo.Spans[latency.SpanAcquire].MeanNS; alone > 0 {
			serviceNS = min(serviceNS, float64(alone))
		}
	}
	h := &latency.HotKey{
		LimitPerS: per(1e9, stats.Nearest(serviceNS)), GoodputPerS: per(1e9*float64(c.Completed), c.WindowNS),
		Utilization: serviceNS * per(float64(c.Jobs), c.WindowNS) / float64(c.Keys),
		Busy:        per(float64(c.ServiceNS), c.WindowNS) / float64(c.Keys),

		Wait: e.Summary[latency.SpanKeyWait], Ideal: e.Summary[latency.SpanIdealWait], Cold: e.Summary[latency.SpanColdJob],

		HandOverNS:  stats.Nearest(per(handOverNS, int64(handOvers))),
		GaveUpRatio: per(float64(c.GaveUp), c.Jobs), OvertakenRatio: per(float64(c.Overtaken), c.Waiters),
		Requests: per(requests, c.Granted), Payments: per(float64(c.Payments), c.Granted),
		Disturbed: e.Disturbed(),
	}
	if e.Solo != nil && !e.Lockless() {
		// If a waiter is notified of the release, the hand-over takes about as long as two acquires, one for the
		// notification and one for the new attempt. A much slower hand-over means that the waiters were asleep.
		const slowHandOver = 5
		h.Sleeps = h.HandOverNS > slowHandOver*e.Solo.Spans[latency.SpanAcquire].MeanNS &&
			h.Wait[results.P90].ValueNS > 2*h.Ideal[results.P90].ValueNS
	}
	return h
}

// hotRequests returns the round trips of those jobs of a round that had a hot key. It assumes that each
// other job needed as many as a job of the solo round.
func hotRequests(e latency.Entry, round latency.Round) float64 {
	perJob := func(w latency.Work) *float64 {
		if e.Lockless() {
			return w.LedgerRoundTrips
		}
		return cmp.Or(w.RedisRoundTrips, w.LockRequests)
	}
	if e.Solo == nil || perJob(round.Work) == nil || perJob(e.Solo.Work) == nil {
		return 0
	}
	cold := float64(round.Spans[latency.SpanColdJob].Count)
	return *perJob(round.Work)*(cold+float64(round.Contention.Jobs)) - *perJob(e.Solo.Work)*cold
}
