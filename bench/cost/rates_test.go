package cost

import (
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/bench/cost/internal/costtest"
	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/plots/latencytext"
	"lockcost/results"
	"lockcost/results/latency"
)

// A job of five round trips of 10 ms limits 12 workers to 240 jobs a second.
func TestRun_JobAtLowerRate(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	plan := runPlan(t, "setnx")
	plan.Rate = 300
	plan.Rounds = 1
	plan.Ledger = true
	plan.Workers = 12
	plan.OpTimeout = 5 * time.Second // so that a stall of the machine costs no grant
	plan.LedgerRTTs = []time.Duration{10 * time.Millisecond}
	stack := processtest.Start(t, plan.Spec())
	record, err := plan.Run(t.Context(), stack, costtest.NewDir(t), nil, func(experiment.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	table := latency.Tables(record.Entries)[0]
	acquire, job := table.Acquire.Baseline(), table.Job.Baseline()
	if acquire.RatePerS != 300 || acquire.Effect != latency.EffectNone || acquire.Rounds[0].Granted != 150 {
		t.Errorf("acquire: %+v with %d grants, want 150 at 300/s without a job",
			acquire.Conditions, acquire.Rounds[0].Granted)
	}
	var summary strings.Builder
	costtest.NoError(t, latencytext.WriteSummary(&summary, record))
	noted := strings.Contains(summary.String(), "(lowered from 300/s)") &&
		strings.Contains(strings.Join(latencytext.Notes(record), " "), "/s was too much: ")
	if job.RatePerS > 150 || job.Measures(latency.SpanAcquire) || !noted {
		t.Errorf("job: %+v, want it alone at half the rate or less, and a note", job.Conditions)
	}
}

func TestRun_AcquireIsNotMeasuredBesideABusyLedger(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	plan := runPlan(t, "setnx")
	plan.Rate, plan.JobRate, plan.Rounds, plan.Duration, plan.Ledger = 1000, 1000, 1, 100*time.Millisecond, true
	stack := processtest.Start(t, plan.Spec())
	record, err := plan.Run(t.Context(), stack, costtest.NewDir(t), nil, func(experiment.Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	table := latency.Tables(record.Entries)[0]
	shared := len(record.Environment.Placement.ServerCPUs) == 1
	if apart := table.Acquire.Effect == latency.EffectNone; apart != shared || table.Job.Baseline().JobOnly != shared {
		t.Errorf("acquire measured without a job: %t; want that only if the servers share one CPU: %t", apart, shared)
	}
	if table.Job.RatePerS < table.Acquire.RatePerS || latencytext.LowerRate(record) != "" {
		t.Errorf("job at %v/s, want it at the planned rate", table.Job.RatePerS)
	}
}

// crowdOut takes half of the ledger's time, as another process on its CPU would, until the test ends.
// It does so only while on is set.
func crowdOut(t *testing.T, stack *env.Stack, on *atomic.Bool) {
	const turn = 8 * time.Millisecond
	var wg sync.WaitGroup
	t.Cleanup(wg.Wait)
	wg.Go(func() {
		for ; t.Context().Err() == nil; time.Sleep(turn) {
			if !on.Load() {
				continue
			}
			err := stack.Faults.Pause("ledger")
			time.Sleep(turn)
			if err := errors.Join(err, stack.Faults.Resume("ledger")); err != nil {
				t.Error(err)
				return
			}
		}
	})
}

// The ledger is slow from the start until some rounds are done. Each attempt has two.
func TestRun_WaitAtTheLedger(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	for _, c := range []struct {
		name       string
		slowRounds int
		wantRate   float64
		wantNote   string // "" if the rounds that count are the first ones
	}{
		{"only in the solo rounds", 0, 400, ""},
		{"in the first attempt", 2, 400, "was measured a second time"},
		{"at the planned rate", 4, 200, "400/s was too much: the median job waited"},
		{"at every rate", 100, 400, "no queue"},
	} {
		t.Run(c.name, func(t *testing.T) {
			envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
				plan := runPlan(t, "setnx", "setnx-wait")
				plan.Rate, plan.Rounds, plan.Duration, plan.Ledger = 400, 2, 500*time.Millisecond, true
				plan.LedgerRTTs = []time.Duration{time.Millisecond} // so that most jobs meet a pause
				stack := processtest.Start(t, plan.Spec())
				var busy atomic.Bool
				busy.Store(true)
				crowdOut(t, stack, &busy)
				record, err := plan.Run(t.Context(), stack, costtest.NewDir(t), nil, func(p experiment.Progress) {
					if p.Unit == "rounds" {
						busy.Store(p.Done < c.slowRounds)
					}
				})
				if err != nil {
					t.Fatal(err)
				}
				table, notes := latency.Tables(record.Entries)[0], strings.Join(latencytext.Notes(record), " ")
				acquire, job := table.Acquire.Find("setnx-wait"), table.Job.Find("setnx-wait")
				if acquire.RatePerS != plan.Rate || acquire.JobQueued && acquire.Cost[latency.SpanJob] != nil {
					t.Errorf("got %v at %v/s, want the acquire at %v/s, and no cost of a job that was given up",
						acquire.Cost, acquire.RatePerS, plan.Rate)
				}
				if job.RatePerS != c.wantRate || job.Cost[latency.SpanJob][results.P50].Rounds == 0 ||
					acquire.JobQueued != (c.wantNote != "") || !strings.Contains(notes, c.wantNote) {
					times.Errorf("job at %v/s costs %v, with the notes %q; want a cost at %v/s and %q",
						job.RatePerS, job.Cost, notes, c.wantRate, c.wantNote)
				}
			})
		})
	}
}

func TestPlan_Duration(t *testing.T) {
	const ms = time.Millisecond
	plan := DefaultPlan()
	plan.Duration, plan.JobDuration = 400*ms, 200*ms
	for _, c := range []struct {
		name            string
		rate            float64
		jobOnly, synced bool
		want            time.Duration
	}{
		{name: "the acquire", rate: 1000, want: 400 * ms},
		{name: "the job", rate: 1000, jobOnly: true, want: 200 * ms},
		{name: "the job at half the rate", rate: 500, jobOnly: true, want: 400 * ms},
		{name: "the job at a low rate", rate: 125, jobOnly: true, want: 400 * ms},
		{name: "synced commits", rate: 250, synced: true, want: 200 * ms},
		{name: "synced commits on a slow disk", rate: 125, synced: true, want: 400 * ms},
	} {
		entry := latency.Entry{JobOnly: c.jobOnly, Conditions: latency.Conditions{RatePerS: c.rate, LedgerSync: c.synced}}
		if got := plan.duration(latency.Comparisons([]latency.Entry{entry})[0]); got != c.want {
			t.Errorf("%s is measured for %v, want %v", c.name, got, c.want)
		}
	}
}

// Random arrivals can lower the job's rate in make plots so far that its short rounds would have no P99.
func TestPlan_DurationLeavesAP99(t *testing.T) {
	plan := DefaultPlan()
	plan.Rounds, plan.Duration, plan.JobDuration = 7, 400*time.Millisecond, 200*time.Millisecond
	entry := latency.Entry{JobOnly: true, Conditions: latency.Conditions{RatePerS: 125}}
	duration := plan.duration(latency.Comparisons([]latency.Entry{entry})[0])
	if jobs := 125 * float64(plan.Rounds) * duration.Seconds(); jobs < 1.4*float64(results.MinSamples(results.P99)) {
		t.Errorf("got rounds of %v, with %.0f jobs in all; want enough for a P99, with a margin", duration, jobs)
	}
}

func TestPlan_DurationWithOneRate(t *testing.T) {
	const ms = time.Millisecond
	plan := Plan{Plan: testbed.Plan{Rate: 500, Duration: 1250 * ms}, OneRate: true}
	for rate, want := range map[float64]time.Duration{500: 1250 * ms, 250: 2500 * ms, 125: 3125 * ms} {
		entry := latency.Entry{Conditions: latency.Conditions{RatePerS: rate}}
		if got := plan.duration(latency.Comparisons([]latency.Entry{entry})[0]); got != want {
			t.Errorf("%v/s is measured for %v, want %v", rate, got, want)
		}
	}
}
