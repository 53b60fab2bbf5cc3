package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// borderlineRound returns a round just inside every threshold.
func borderlineRound() (latency.Round, latency.Entry, latency.Plan) {
	ms := func(p50, p90, p99, p999 int64) results.Span {
		return results.Span{Count: 6000, P50NS: &p50, P90NS: &p90, P99NS: &p99, P999NS: &p999}
	}
	round := latency.Round{
		Counts:       latency.Counts{Offered: 6000, Completed: 6000, Granted: 6000},
		AchievedPerS: 1000,
		Spans: map[latency.SpanName]results.Span{
			latency.SpanAcquire:  ms(200_000, 300_000, 500_000, 1_000_000),
			latency.SpanJob:      ms(1_000_000, 1_500_000, 2_000_000, 4_000_000),
			latency.SpanLag:      ms(20_000, 50_000, 80_000, 100_000),
			latency.SpanPoolWait: ms(0, 0, 50_000, 60_000),
		},
		Driver: latency.DriverStats{Workers: 2000, PoolSize: 100, LedgerPoolSize: 2000, Excluded: 2900},
	}
	plan := latency.Plan{
		Effect: latency.EffectCharge,
		Load:   latency.Load{RatePerS: 1000, DurationNS: 6e9, OpTimeoutNS: 1e9, Arrivals: "constant"},
	}
	return round, latency.Entry{Path: "setnx"}, plan
}

func setP99(r *latency.Round, name latency.SpanName, p99 int64) {
	span := r.Spans[name]
	span.P99NS = &p99
	r.Spans[name] = span
}

func TestClassify(t *testing.T) {
	type change func(r *latency.Round, e *latency.Entry, plan *latency.Plan)
	cases := []struct {
		name   string
		change change
		want   latency.Verdict
		reason latency.Reason // one of the reasons; "" for none
	}{
		{"just inside every threshold", func(*latency.Round, *latency.Entry, *latency.Plan) {}, latency.Valid, ""},
		{"driver stalls", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Driver.Excluded = 3001
		}, latency.Invalid, latency.ReasonDriverStalls},
		{"overflow", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Driver.Overflow = 1
		}, latency.Invalid, latency.ReasonOverflow},
		{"99 % of the rate", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.AchievedPerS = 990
		}, latency.Valid, ""},
		{"low rate, workers idle", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.AchievedPerS = 899.9
		}, latency.Invalid, latency.ReasonDriverLate},
		{"driver stall at the end", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.AchievedPerS = 900
		}, latency.Valid, ""},
		{"low rate, workers busy", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.AchievedPerS = 989.9
			r.Driver.InFlightAtEnd = 61
		}, latency.Saturated, latency.ReasonBacklog},
		{"low rate, driver late", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.AchievedPerS = 800
			r.Driver.InFlightAtEnd, r.Driver.LateAtEnd = 1200, 1000
		}, latency.Invalid, latency.ReasonDriverLate},
		{"shortfall within noise", func(r *latency.Round, _ *latency.Entry, plan *latency.Plan) {
			r.AchievedPerS, plan.RatePerS = 9.5, 10
			r.Driver.InFlightAtEnd = 3
		}, latency.Valid, ""},
		{"timeouts", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Errors = map[string]int64{"redis-timeout": 31, "ledger-timeout": 30}
			r.TimedOut = 61
		}, latency.Saturated, latency.ReasonTimeouts},
		{"few timeouts", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Errors = map[string]int64{"redis-timeout": 60, "redis-error": 60}
			r.TimedOut = 60
		}, latency.Valid, ""},
		{"failed", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Errors = map[string]int64{"redis-error": 61}
		}, latency.Failing, latency.ReasonErrors},
		{"not replicated", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Unreplicated = 61
		}, latency.Failing, latency.ReasonUnreplicated},
		{"too few workers, nothing expired", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Driver.Queued, r.Driver.Workers = 61, 1
		}, latency.Saturated, latency.ReasonWorkers},
		{"low rate, interrupted", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.AchievedPerS = 400
			r.Interrupted = true
		}, latency.Valid, ""},
		{"Poisson, offered rate achieved", func(r *latency.Round, _ *latency.Entry, plan *latency.Plan) {
			plan.Arrivals = "poisson"
			r.Offered, r.AchievedPerS = 5880, 980
		}, latency.Valid, ""},
		{"Poisson, offered rate missed", func(r *latency.Round, _ *latency.Entry, plan *latency.Plan) {
			plan.Arrivals = "poisson"
			r.Offered, r.AchievedPerS = 6120, 900
		}, latency.Invalid, latency.ReasonDriverLate},
		{"queued alone",
			func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) { r.Driver.Queued = 50 }, latency.Valid, ""},
		{"expired", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Expired, r.Driver.Queued = 1, 50
		}, latency.Saturated, latency.ReasonTimeouts},
		{"expired, workers idle", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Expired = 1
		}, latency.Invalid, latency.ReasonDriverLate},
		{"too few workers", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Expired, r.Driver.Queued, r.Driver.Workers = 1, 50, 999
		}, latency.Saturated, latency.ReasonWorkers},
		{"too few workers for the hold", func(r *latency.Round, _ *latency.Entry, plan *latency.Plan) {
			r.Expired, r.Driver.Queued, plan.HoldNS = 1, 50, 1_000_000_001
		}, latency.Saturated, latency.ReasonWorkers},
		{"pool", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Spans[latency.SpanPoolWait] = resultstest.SpanOf(50_001)
		}, latency.Saturated, latency.ReasonPoolWait},
		{"pool too small for the fastest operation", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Driver.PoolSize, r.Driver.PoolWaitNS, r.Driver.MinUseNS = 1, 1, 1_001_000
		}, latency.Saturated, latency.ReasonPoolTooSmall},
		{"pool just large enough for it", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Driver.PoolSize, r.Driver.PoolWaitNS, r.Driver.MinUseNS = 1, 1, 999_000
		}, latency.Valid, ""},
		{"pool, only in a stall", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			setP99(r, latency.SpanPoolWait, 400_000)
		}, latency.Valid, ""},
		{"the ledger's pool", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Spans[latency.SpanPoolWait] = resultstest.SpanOf(200_001)
			r.Driver.LedgerPoolSize, r.Driver.LedgerPoolWaitNS = 10, 5
		}, latency.Saturated, latency.ReasonLedgerPoolWait},
		{"the ledger's pool, only in a stall", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			setP99(r, latency.SpanPoolWait, 1_500_000)
			r.Driver.LedgerPoolSize, r.Driver.LedgerPoolWaitNS = 10, 5
		}, latency.Valid, ""},
		{"proxy bypassed", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.ProxyFault = "replica-1 bypasses its proxy"
		}, latency.Invalid, latency.ReasonProxy},
		{"pool as large as the workers", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			r.Spans[latency.SpanPoolWait] = resultstest.SpanOf(50_001)
			r.Driver.PoolSize = 2000
		}, latency.Valid, ""},
		{"null's rate", func(r *latency.Round, e *latency.Entry, _ *latency.Plan) {
			e.Path, r.AchievedPerS = "null", 890
		}, latency.Invalid, latency.ReasonDriverLate},
		{"empty run", func(r *latency.Round, _ *latency.Entry, _ *latency.Plan) {
			*r = latency.Round{}
		}, latency.Invalid, latency.ReasonDriverLate},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			round, entry, plan := borderlineRound()
			c.change(&round, &entry, &plan)
			verdict, reasons := Classify(round, entry, plan, latency.SpanJob)
			if verdict != c.want {
				t.Errorf("got %s %q, want %s", verdict, reasons, c.want)
			}
			if c.reason == "" && len(reasons) > 0 || c.reason != "" && !slices.Contains(reasons, c.reason) {
				t.Errorf("reasons %q, want %q among them", reasons, c.reason)
			}
		})
	}
}

func TestClassify_InvalidOverridesSaturated(t *testing.T) {
	round, entry, plan := borderlineRound()
	round.Driver.Overflow = 3
	round.Expired, round.Driver.Queued, round.Driver.Workers = 60, 600, 10
	verdict, reasons := Classify(round, entry, plan, latency.SpanJob)
	if verdict != latency.Invalid || len(reasons) != 3 || !slices.Contains(reasons, latency.ReasonWorkers) {
		t.Errorf("got %s %q, want invalid with 3 reasons", verdict, reasons)
	}
}

func TestSetVerdicts_AcquireApartFromJob(t *testing.T) {
	timeouts := func(r *latency.Round) { r.Errors, r.TimedOut = map[string]int64{"timeout": 600}, 600 }
	backlog := func(r *latency.Round) { r.AchievedPerS, r.Driver.InFlightAtEnd = 900, 600 }
	for name, c := range map[string]struct {
		change func(*latency.Round)
		want   latency.Verdict
	}{
		"lock timeouts": {timeouts, latency.Saturated},
		"ledger timeouts": {func(r *latency.Round) {
			timeouts(r)
			r.FailedAfterAcquire, r.TimedOutAfterAcquire = 600, 600
		}, latency.Valid},
		"backlog at the lock":   {func(r *latency.Round) { backlog(r); r.Driver.AcquiringAtEnd = 300 }, latency.Saturated},
		"backlog at the ledger": {func(r *latency.Round) { backlog(r); r.Driver.AcquiringAtEnd = 2 }, latency.Valid},
		"the ledger occupies all workers": {func(r *latency.Round) {
			backlog(r)
			r.Driver.Queued, r.Driver.Workers = 600, 10
		}, latency.Saturated},
	} {
		round, entry, plan := borderlineRound()
		c.change(&round)
		SetVerdicts(&round, entry, plan)
		if round.Verdict != latency.Saturated || round.AcquireVerdict != c.want {
			t.Errorf("%s: job %s, acquire %s %q; want saturated, %s", name, round.Verdict, round.AcquireVerdict,
				round.AcquireReasons, c.want)
		}
	}
}

func TestSpoiledByStalls(t *testing.T) {
	for name, c := range map[string]struct {
		granted, excluded, lagNS int64
		cpu                      float64
		want                     bool
	}{
		"a starved driver":                              {86, 86, 50e6, 0.12, true},
		"a driver that is busy with timeouts":           {0, 0, 50e6, 1, false},
		"a driver that ran well until a server stalled": {1033, 40, 50e6, 0.12, false},
		"a stalled server, and one pause of the driver": {20, 20, 5e3, 0.12, false},
	} {
		r := latency.Round{Spans: map[latency.SpanName]results.Span{latency.SpanLag: {P50NS: &c.lagNS}}}
		r.Offered, r.Granted, r.TimedOut, r.Driver.Excluded = 3000, c.granted, 3000-c.granted, c.excluded
		r.Driver.CPUBusyRatio = c.cpu
		if got := spoiledByStalls(r); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
