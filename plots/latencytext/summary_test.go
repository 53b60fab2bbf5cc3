package latencytext

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/runstore"
	"lockcost/results/resultstest"
)

// fourPaths returns a record in which idempotent's cost is not resolved.
func fourPaths() *latency.Record {
	return &latency.Record{
		Plan: latency.Plan{Load: latency.Load{RatePerS: 1000, Rounds: 6}, Effect: latency.EffectCharge},
		Paths: []latency.Path{
			resultstest.Path("setnx", 100, 110, 120, 100, 110, 120),
			resultstest.Path("setnx-wait", 165, 176, 184, 165, 176, 184),
			resultstest.Path("fencing", 280, 295, 300, 275, 290, 305),
			resultstest.Path("idempotent", 90, 250, 110, 240, 100, 260),
		},
	}
}

func eachPath(r *latency.Record, edit func(*latency.Path)) {
	for i := range r.Paths {
		edit(&r.Paths[i])
	}
}

// disturb lets other processes make n of the 500 operations in each round of fourPaths ten times as slow.
func disturb(r *latency.Record, n int) {
	eachPath(r, func(p *latency.Path) {
		for i, run := range p.Runs {
			ns := run.Spans[latency.SpanAcquire].MinNS
			p.Runs[i] = resultstest.WithNoise(i, slices.Repeat([]int64{ns}, 500-n), slices.Repeat([]int64{10 * ns}, n))
		}
	})
}

// stallRound gives one round a stall of 250 ms, and some noise.
func stallRound(r *latency.Record, noise latency.Noise) {
	eachPath(r, func(p *latency.Path) {
		fast, slow := slices.Repeat([]int64{100e3}, 400), slices.Repeat([]int64{250e6}, 100)
		p.Runs[2] = resultstest.Run(2, slices.Concat(fast, slow)...)
		p.Runs[2].Noise = noise
	})
}

func TestDetails_Bursts(t *testing.T) {
	r := fourPaths()
	r.Paths = r.Paths[:2]
	disturb(r, 50)
	var details strings.Builder
	if err := errors.Join(analysis.Summarize(r.Paths), WriteDetails(&details, r)); err != nil {
		t.Fatal(err)
	}
	resultstest.Golden(t, "bursts-details.txt", details.String())
}

func TestSummary_Golden(t *testing.T) {
	for name, edit := range map[string]func(*latency.Record){
		"unresolved": func(r *latency.Record) {
			r.Paths[0].Durability = &latency.Durability{Ledger: "not synced"}
		},
		"bursts":       func(r *latency.Record) { disturb(r, 50) },
		"never-calm":   func(r *latency.Record) { disturb(r, 450) },
		"in-container": func(r *latency.Record) { stallRound(r, latency.Noise{OthersHidden: true}) },
		"paused-in-snapshot": func(r *latency.Record) {
			stallRound(r, latency.Noise{WindowNS: 2e9, CPUs: 2, DriverPauseRatio: 0.1, Strained: true})
		},
		"stalled-in-snapshot": func(r *latency.Record) {
			stallRound(r, latency.Noise{WindowNS: 2e9, CPUs: 2, StealRatio: 0.005, Strained: true})
		},
		"job-queued": func(r *latency.Record) {
			jobs := fourPaths()
			eachPath(r, func(p *latency.Path) { p.JobQueued = true })
			eachPath(jobs, func(p *latency.Path) { p.RatePerS, p.JobOnly = 500, true })
			r.Paths = append(r.Paths, jobs.Paths...)
		},
		"wrong-data": func(r *latency.Record) {
			r.Paths[0].Runs[0].Errors = map[string]int64{"lost": 300}
			r.Paths[0].Runs[0].Verdict, r.Paths[0].Runs[0].Reasons = latency.Failing, []latency.Reason{latency.ReasonErrors}
			r.Anomalies = []latency.Anomaly{
				{Kind: latency.LostLock, Count: 300, Paths: []string{"setnx"}},
				{Kind: latency.DuplicateCharge, Count: 4, Paths: []string{"setnx"}},
				{Kind: latency.DuplicateCharge, Count: 5, Paths: []string{"setnx"}},
			}
		},
		"synced": func(r *latency.Record) {
			synced := fourPaths()
			eachPath(synced, func(p *latency.Path) { p.LedgerSync, p.RatePerS = true, 250 })
			r.Plan.LedgerSync = true
			r.Paths = append(r.Paths, synced.Paths...)
		},
		"no-replica-on-one-network": func(r *latency.Record) {
			far := fourPaths()
			eachPath(far, func(p *latency.Path) { p.ReplicaRTTNS = 150e6 })
			for i := range far.Paths[1].Runs {
				far.Paths[1].Runs[i] = resultstest.WithWaitTimeouts(500, i)
				far.Paths[1].Runs[i].Disturbance, far.Paths[1].Runs[i].OtherProcessesRatio = latency.OtherProcesses, 0.1
			}
			r.Paths = append(r.Paths, far.Paths...)
		},
		"slo": func(r *latency.Record) {
			for i := range r.Paths[1].Runs {
				run := &r.Paths[1].Runs[i]
				run.Verdict, run.Reasons = latency.Saturated, []latency.Reason{latency.ReasonPoolTooSmall}
				run.Driver.PoolSize, run.Driver.MinUseNS = 1, 1.6e6
			}
			r.Paths[1].Options = map[string]string{"pool": "1"}
			r.Paths[2].Runs[0] = resultstest.Run(0, slices.Repeat([]int64{9e6}, 20)...)
			slo := latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}
			r.SLOChecks = analysis.CheckSLOs(r, []latency.SLO{slo})
		},
		"two-rounds": func(r *latency.Record) { eachPath(r, func(p *latency.Path) { p.Runs = p.Runs[:2] }) },
		"no-ledger": func(r *latency.Record) {
			r.Plan.Effect = latency.EffectNone
			eachPath(r, func(p *latency.Path) { p.Effect = latency.EffectNone })
		},
		"lower-rate": func(r *latency.Record) {
			jobs := fourPaths()
			eachPath(r, func(p *latency.Path) { p.Effect = latency.EffectNone })
			eachPath(jobs, func(p *latency.Path) { p.RatePerS, p.JobOnly, p.NeedsHeadroom = 500, true, true })
			r.Paths = append(r.Paths, jobs.Paths...)
		},
		"client": func(r *latency.Record) {
			r.Paths[1].Path = "redisson"
			r.Paths[1].Options = map[string]string{"lease": "fixed", "lock": "fenced"}
			for _, run := range r.Paths[1].Runs {
				run.Spans[latency.SpanClientCall] = run.Spans[latency.SpanAcquire]
			}
		},
		"stalled": func(r *latency.Record) {
			remote := fourPaths()
			eachPath(remote, func(p *latency.Path) {
				p.Network = results.Network{ReplicaRTTNS: 1e6, LedgerRTTNS: 1e6}
				p.Runs[0].Errors = map[string]int64{"redis-oom": 375}
				p.Runs[0].Verdict, p.Runs[0].Reasons = latency.Failing, []latency.Reason{latency.ReasonErrors}
				p.Runs[1].Driver.Excluded = 90
				p.Runs[2] = resultstest.Run(2, slices.Repeat([]int64{300e6}, 500)...)
				ledger := resultstest.Run(2, append(slices.Repeat([]int64{300e6}, 499), 1e9)...)
				p.Runs[2].Spans[latency.SpanJob] = ledger.Spans[latency.SpanJob]
			})
			r.Paths = append(r.Paths, remote.Paths...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := fourPaths()
			edit(r)
			var summary, table strings.Builder
			err := errors.Join(analysis.Summarize(r.Paths), WriteSummary(&summary, r), runstore.WriteCSV(&table, r))
			if err != nil {
				t.Fatal(err)
			}
			resultstest.CheckWidth(t, summary.String())
			resultstest.Golden(t, name+".txt", summary.String())
			if name == "synced" {
				resultstest.Golden(t, name+".csv", table.String())
			}
		})
	}
}

func TestSummary_CalmRun(t *testing.T) {
	r := fourPaths()
	ping := resultstest.Path("ping", 90, 90, 90, 90, 90, 90)
	ping.Control = true
	r.Paths = slices.Insert(r.Paths, 0, ping)
	for i, p := range r.Paths {
		waits, commits := []float64{0, 0, 1, 0, 0}[i], []float64{1, 1, 1, 2, 1}[i]
		r.Paths[i].Durability = &latency.Durability{Ledger: "not synced"}
		r.Paths[i].Solo = &latency.Run{
			Judgment: latency.Judgment{Verdict: latency.Valid},
			Usage: latency.Usage{
				Work: latency.Work{
					RedisRoundTrips: new(2.0), ReplicaRoundTrips: &waits, LedgerRoundTrips: new(5.0), Commits: &commits,
				},
			},
		}
		for j := range p.Runs {
			p.Runs[j].Interleaved, p.Runs[j].Driver.Excluded = 5, 2
		}
	}
	var summary strings.Builder
	if err := errors.Join(analysis.Summarize(r.Paths), WriteSummary(&summary, r)); err != nil {
		t.Fatal(err)
	}
	resultstest.Golden(t, "calm.txt", summary.String())
}

// A path whose P99 is at its timeout has no cost, which must not read as a cost within the noise.
func TestAnswer_UnknownCost(t *testing.T) {
	r := fourPaths()
	r.Paths = []latency.Path{r.Paths[0], r.Paths[2], r.Paths[3]}
	run := resultstest.Run(0, slices.Concat(slices.Repeat([]int64{280e3}, 480), slices.Repeat([]int64{1e9}, 20))...)
	for _, metric := range latency.Metrics {
		span := run.Spans[metric]
		span.TimedOutNS = 1e9
		run.Spans[metric] = span
	}
	r.Paths[1].Runs[0] = run
	if err := analysis.Summarize(r.Paths); err != nil {
		t.Fatal(err)
	}
	const want = "The cost of fencing is unknown."
	if got := answer(r); !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
