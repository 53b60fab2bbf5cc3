package analysis

import (
	"cmp"
	"fmt"

	"lockcost/results"
	"lockcost/results/units"
)

// HotKey is what a path did on the hot keys, over all its rounds. A number is 0 if it is unknown.
type HotKey struct {
	// LimitPerS is how many jobs one key could serve if a hand-over took no time.
	LimitPerS float64 `json:"limit_per_s"`
	// Utilization is a key's arrival rate divided by LimitPerS. Above 1 the key is overloaded.
	Utilization float64 `json:"utilization_ratio"`
	GoodputPerS float64 `json:"goodput_per_s"` // jobs that succeeded, on all hot keys

	Wait  map[results.Percentile]results.Latency `json:"wait"`  // see results.SpanKeyWait
	Ideal map[results.Percentile]results.Latency `json:"ideal"` // see results.SpanIdealWait
	Cold  map[results.Percentile]results.Latency `json:"cold"`  // see results.SpanColdJob

	HandOverNS     int64   `json:"hand_over_ns"`    // mean
	GaveUpRatio    float64 `json:"gave_up_ratio"`   // of the jobs
	OvertakenRatio float64 `json:"overtaken_ratio"` // of the waiters
	// For each grant: the round trips to the lock's server, or without one to the ledger, and the
	// payments.
	Requests float64 `json:"requests_per_grant"`
	Payments float64 `json:"payments_per_grant"`
	// Sleeps means that the key stood free while its waiters slept between two attempts.
	Sleeps bool `json:"sleeps"`
}

// HotKeyOf returns the result of a summarized path. ok is false if no job had a hot key.
func HotKeyOf(p results.Path) (h HotKey, ok bool) {
	var c results.Contention
	var requests, handOvers, handOverNS float64
	for _, run := range p.Usable() {
		if run.Contention == nil {
			continue
		}
		c.Add(*run.Contention)
		requests += hotRequests(p, run)
		span := run.Spans[results.SpanHandOver]
		handOvers += float64(span.Count)
		handOverNS += float64(span.Count) * float64(span.MeanNS)
	}
	if c.Jobs == 0 {
		return h, false
	}
	per := func(n float64, total int64) float64 {
		if total == 0 {
			return 0
		}
		return n / float64(total)
	}
	h = HotKey{
		LimitPerS: per(1e9*float64(c.Granted), c.ServiceNS), GoodputPerS: per(1e9*float64(c.Completed), c.WindowNS),
		Utilization: per(float64(c.ServiceNS), c.Granted) * per(float64(c.Jobs), c.WindowNS) / float64(c.Keys),

		Wait: p.Summary[results.SpanKeyWait], Ideal: p.Summary[results.SpanIdealWait], Cold: p.Summary[results.SpanColdJob],

		HandOverNS:  round(per(handOverNS, int64(handOvers))),
		GaveUpRatio: per(float64(c.GaveUp), c.Jobs), OvertakenRatio: per(float64(c.Overtaken), c.Waiters),
		Requests: per(requests, c.Granted), Payments: per(float64(c.Payments), c.Granted),
	}
	if p.Solo != nil && !p.Lockless() {
		// A waiter that is woken needs about two acquires: the notification, and a new attempt.
		const slowHandOver = 5
		h.Sleeps = h.HandOverNS > slowHandOver*p.Solo.Spans[results.SpanAcquire].MeanNS &&
			h.Wait[results.P99].ValueNS > 2*h.Ideal[results.P99].ValueNS
	}
	return h, true
}

// hotRequests returns the round trips of a run's jobs with a hot key. Each of the others is taken
// to need what a job of the solo run did.
func hotRequests(p results.Path, run results.Run) float64 {
	perJob := func(w results.Work) *float64 {
		if p.Lockless() {
			return w.LedgerRoundTrips
		}
		return cmp.Or(w.RedisRoundTrips, w.LockRequests)
	}
	if p.Solo == nil || perJob(run.Work) == nil || perJob(p.Solo.Work) == nil {
		return 0
	}
	cold := float64(run.Spans[results.SpanColdJob].Count)
	return *perJob(run.Work)*(cold+float64(run.Contention.Jobs)) - *perJob(p.Solo.Work)*cold
}

// keyOverload says that more jobs arrived for a hot key than it can serve, or returns "".
func keyOverload(p results.Path) string {
	h, _ := HotKeyOf(p)
	if h.Utilization < 1 {
		return ""
	}
	return fmt.Sprintf("the key is the limit: it serves at most %s jobs/s, and %s arrive",
		units.Rounded(h.LimitPerS), units.Rounded(h.Utilization*h.LimitPerS))
}
