package analysis

import (
	"slices"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

// borderlineRun returns a run just inside every threshold.
func borderlineRun() (results.Run, results.Path, results.Plan) {
	ms := func(p50, p90, p99, p999 int64) results.Span {
		return results.Span{Count: 6000, P50NS: &p50, P90NS: &p90, P99NS: &p99, P999NS: &p999}
	}
	run := results.Run{Offered: 6000, Completed: 6000, Granted: 6000, AchievedPerS: 1000,
		Spans: map[results.SpanName]results.Span{
			results.SpanAcquire:  ms(200_000, 300_000, 500_000, 1_000_000),
			results.SpanJob:      ms(1_000_000, 1_500_000, 2_000_000, 4_000_000),
			results.SpanLag:      ms(20_000, 50_000, 80_000, 100_000),
			results.SpanPoolWait: ms(0, 0, 50_000, 60_000),
		},
		Driver: results.DriverStats{Workers: 2000, PoolSize: 100, LedgerPoolSize: 2000, Excluded: 2900},
	}
	plan := results.Plan{Effect: results.EffectCharge, RatePerS: 1000, DurationNS: 6e9, OpTimeoutNS: 1e9,
		Arrivals: "constant"}
	return run, results.Path{Path: "setnx"}, plan
}

func setP99(r *results.Run, name results.SpanName, p99 int64) {
	span := r.Spans[name]
	span.P99NS = &p99
	r.Spans[name] = span
}

func TestClassify(t *testing.T) {
	type change func(r *results.Run, p *results.Path, plan *results.Plan)
	cases := []struct {
		name   string
		change change
		want   results.Verdict
		reason results.Reason // one of the reasons; "" for none
	}{
		{"just inside every threshold", func(*results.Run, *results.Path, *results.Plan) {}, results.Valid, ""},
		{"driver stalls", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Driver.Excluded = 3001
		}, results.Invalid, results.ReasonDriverStalls},
		{"overflow", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Driver.Overflow = 1
		}, results.Invalid, results.ReasonOverflow},
		{"99 % of the rate", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.AchievedPerS = 990
		}, results.Valid, ""},
		{"low rate, workers idle", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.AchievedPerS = 899.9
		}, results.Invalid, results.ReasonDriverLate},
		{"driver stall at the end", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.AchievedPerS = 900
		}, results.Valid, ""},
		{"low rate, workers busy", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.AchievedPerS = 989.9
			r.Driver.InFlightAtEnd = 61
		}, results.Saturated, results.ReasonBacklog},
		{"low rate, driver late", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.AchievedPerS = 800
			r.Driver.InFlightAtEnd, r.Driver.LateAtEnd = 1200, 1000
		}, results.Invalid, results.ReasonDriverLate},
		{"shortfall within noise", func(r *results.Run, _ *results.Path, plan *results.Plan) {
			r.AchievedPerS, plan.RatePerS = 9.5, 10
			r.Driver.InFlightAtEnd = 3
		}, results.Valid, ""},
		{"timeouts", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Errors = map[string]int64{"redis-timeout": 31, "ledger-timeout": 30}
			r.TimedOut = 61
		}, results.Saturated, results.ReasonTimeouts},
		{"few timeouts", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Errors = map[string]int64{"redis-timeout": 60, "redis-error": 60}
			r.TimedOut = 60
		}, results.Valid, ""},
		{"failed", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Errors = map[string]int64{"redis-error": 61}
		}, results.Failing, results.ReasonErrors},
		{"not replicated", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Unreplicated = 61
		}, results.Failing, results.ReasonUnreplicated},
		{"too few workers, nothing expired", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Driver.Queued, r.Driver.Workers = 61, 1
		}, results.Saturated, results.ReasonWorkers},
		{"low rate, interrupted", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.AchievedPerS = 400
			r.Interrupted = true
		}, results.Valid, ""},
		{"Poisson, offered rate achieved", func(r *results.Run, _ *results.Path, plan *results.Plan) {
			plan.Arrivals = "poisson"
			r.Offered, r.AchievedPerS = 5880, 980
		}, results.Valid, ""},
		{"Poisson, offered rate missed", func(r *results.Run, _ *results.Path, plan *results.Plan) {
			plan.Arrivals = "poisson"
			r.Offered, r.AchievedPerS = 6120, 900
		}, results.Invalid, results.ReasonDriverLate},
		{"queued alone", func(r *results.Run, _ *results.Path, _ *results.Plan) { r.Driver.Queued = 50 }, results.Valid, ""},
		{"expired", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Expired, r.Driver.Queued = 1, 50
		}, results.Saturated, results.ReasonTimeouts},
		{"expired, workers idle", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Expired = 1
		}, results.Invalid, results.ReasonDriverLate},
		{"too few workers", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Expired, r.Driver.Queued, r.Driver.Workers = 1, 50, 999
		}, results.Saturated, results.ReasonWorkers},
		{"too few workers for the hold", func(r *results.Run, _ *results.Path, plan *results.Plan) {
			r.Expired, r.Driver.Queued, plan.HoldNS = 1, 50, 1_000_000_001
		}, results.Saturated, results.ReasonWorkers},
		{"pool", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Spans[results.SpanPoolWait] = resultstest.SpanOf(50_001)
		}, results.Saturated, results.ReasonPoolWait},
		{"pool too small for the fastest operation", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Driver.PoolSize, r.Driver.PoolWaitNS, r.Driver.MinUseNS = 1, 1, 1_001_000
		}, results.Saturated, results.ReasonPoolTooSmall},
		{"pool just large enough for it", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Driver.PoolSize, r.Driver.PoolWaitNS, r.Driver.MinUseNS = 1, 1, 999_000
		}, results.Valid, ""},
		{"pool, only in a stall", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			setP99(r, results.SpanPoolWait, 400_000)
		}, results.Valid, ""},
		{"the ledger's pool", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Spans[results.SpanPoolWait] = resultstest.SpanOf(200_001)
			r.Driver.LedgerPoolSize, r.Driver.LedgerPoolWaitNS = 10, 5
		}, results.Saturated, results.ReasonLedgerPoolWait},
		{"the ledger's pool, only in a stall", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			setP99(r, results.SpanPoolWait, 1_500_000)
			r.Driver.LedgerPoolSize, r.Driver.LedgerPoolWaitNS = 10, 5
		}, results.Valid, ""},
		{"proxy bypassed", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.ProxyFault = "replica-1 bypasses its proxy"
		}, results.Invalid, results.ReasonProxy},
		{"pool as large as the workers", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			r.Spans[results.SpanPoolWait] = resultstest.SpanOf(50_001)
			r.Driver.PoolSize = 2000
		}, results.Valid, ""},
		{"null's rate", func(r *results.Run, p *results.Path, _ *results.Plan) {
			p.Path, r.AchievedPerS = "null", 890
		}, results.Invalid, results.ReasonDriverLate},
		{"empty run", func(r *results.Run, _ *results.Path, _ *results.Plan) {
			*r = results.Run{}
		}, results.Invalid, results.ReasonDriverLate},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			run, path, plan := borderlineRun()
			c.change(&run, &path, &plan)
			verdict, reasons := Classify(run, path, plan, results.SpanJob)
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
	run, path, plan := borderlineRun()
	run.Driver.Overflow = 3
	run.Expired, run.Driver.Queued, run.Driver.Workers = 60, 600, 10
	verdict, reasons := Classify(run, path, plan, results.SpanJob)
	if verdict != results.Invalid || len(reasons) != 3 || !slices.Contains(reasons, results.ReasonWorkers) {
		t.Errorf("got %s %q, want invalid with 3 reasons", verdict, reasons)
	}
}

func TestSetVerdicts_AcquireApartFromJob(t *testing.T) {
	timeouts := func(r *results.Run) { r.Errors, r.TimedOut = map[string]int64{"timeout": 600}, 600 }
	backlog := func(r *results.Run) { r.AchievedPerS, r.Driver.InFlightAtEnd = 900, 600 }
	for name, c := range map[string]struct {
		change func(*results.Run)
		want   results.Verdict
	}{
		"lock timeouts": {timeouts, results.Saturated},
		"ledger timeouts": {func(r *results.Run) {
			timeouts(r)
			r.FailedAfterAcquire, r.TimedOutAfterAcquire = 600, 600
		}, results.Valid},
		"backlog at the lock":   {func(r *results.Run) { backlog(r); r.Driver.AcquiringAtEnd = 300 }, results.Saturated},
		"backlog at the ledger": {func(r *results.Run) { backlog(r); r.Driver.AcquiringAtEnd = 2 }, results.Valid},
		"the ledger occupies all workers": {func(r *results.Run) {
			backlog(r)
			r.Driver.Queued, r.Driver.Workers = 600, 10
		}, results.Saturated},
	} {
		run, path, plan := borderlineRun()
		c.change(&run)
		SetVerdicts(&run, path, plan)
		if run.Verdict != results.Saturated || run.AcquireVerdict != c.want {
			t.Errorf("%s: job %s, acquire %s %q; want saturated, %s", name, run.Verdict, run.AcquireVerdict,
				run.AcquireReasons, c.want)
		}
	}
}
