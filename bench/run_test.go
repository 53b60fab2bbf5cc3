package bench

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/hlog"
	"lockcost/results/store"
	"lockcost/results/text"
)

func runPlan(t *testing.T, paths ...string) Plan {
	plan := DefaultPlan()
	plan.Rate = 200
	plan.Rounds = 6
	plan.Ledger = false
	plan.RelaxedLedger = true
	for _, path := range paths {
		plan.Paths = append(plan.Paths, mustFind(t, path))
	}
	return plan
}

func newRunDir(t *testing.T) *store.Dir[results.Record] {
	t.Helper()
	dir, err := store.Runs.Create(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { dir.Close() })
	return dir
}

// inSecondRound returns a watcher that calls inject once the second round has taken a lock.
func inSecondRound(t *testing.T, stack *env.Stack, inject func(*redis.Client)) func(Progress) {
	client := redis.NewClient(stack.Redis.Options(stack.Redis.Primary))
	var once sync.Once
	var injecting sync.WaitGroup
	t.Cleanup(func() { injecting.Wait(); client.Close() })
	sets := func() string { return client.InfoMap(t.Context(), "commandstats").Item("Commandstats", "cmdstat_set") }
	return func(p Progress) {
		if p.Done != 1 {
			return
		}
		once.Do(func() {
			before := sets()
			injecting.Go(func() {
				for sets() == before && t.Context().Err() == nil {
					time.Sleep(5 * time.Millisecond)
				}
				inject(client)
			})
		})
	}
}

func checkWarning(t *testing.T, record *results.Record, pattern string) {
	t.Helper()
	if warnings := text.Warnings(record); !slices.ContainsFunc(warnings, regexp.MustCompile(pattern).MatchString) {
		t.Errorf("warnings = %q, want one that matches %q", warnings, pattern)
	}
}

func TestRun_ServerStall(t *testing.T) {
	envtest.Long(t)
	const stall = 500 * time.Millisecond
	plan, dir := runPlan(t, "setnx"), newRunDir(t)
	plan.Warmup = 0
	stack := processtest.Start(t, plan.Spec())
	record, err := Run(t.Context(), plan, stack, dir, nil, inSecondRound(t, stack, func(c *redis.Client) {
		c.ClientPause(t.Context(), stall)
	}))
	if err != nil {
		t.Fatal(err)
	}
	setnx := record.Paths[1]
	intervals, err := hlog.Read(setnx, dir.Name(), 0, results.SpanAcquire)
	if err != nil {
		t.Fatal(err)
	}
	logged := hlog.Pool(intervals, func(hlog.Interval) bool { return true }).Quantile(0.99)
	if got := setnx.Summary[results.SpanAcquire][results.P99].ValueNS; got != logged || got < int64(stall/4) {
		t.Errorf("P99 = %d ns, want the %d of the merged log, and a good part of %v", got, logged, stall)
	}
	checkWarning(t, record, `^Server stalls in the acquire: .*the longest \d+ ms`)
}

func TestRun_OutOfMemory(t *testing.T) {
	envtest.Long(t)
	plan := runPlan(t, "setnx")
	plan.Rounds = 4
	stack := processtest.Start(t, plan.Spec())
	record, err := Run(t.Context(), plan, stack, newRunDir(t), nil, inSecondRound(t, stack, func(c *redis.Client) {
		c.ConfigSet(t.Context(), "maxmemory", "1")
		// Well over 1 % of the run's operations must fail.
		for rejected := 0; rejected < 50 && t.Context().Err() == nil; time.Sleep(5 * time.Millisecond) {
			stat := c.InfoMap(t.Context(), "errorstats").Item("Errorstats", "errorstat_OOM")
			rejected, _ = strconv.Atoi(strings.TrimPrefix(stat, "count="))
		}
		c.ConfigSet(t.Context(), "maxmemory", "0")
	}))
	if err != nil {
		t.Fatal(err)
	}
	checkWarning(t, record, `^Errors: \d+ redis-oom \(setnx [\d.]+ %\)`)
	if problems := analysis.Problems(record.Paths); !strings.Contains(problems, "of the operations failed") {
		t.Errorf("problems = %q, want the errors, for exit status 3", problems)
	}
}

func TestRun_ResumeAfterServerDied(t *testing.T) {
	envtest.Long(t)
	plan, dir := runPlan(t, "setnx"), newRunDir(t)
	stack := processtest.Start(t, plan.Spec())
	record, err := Run(t.Context(), plan, stack, dir, nil, inSecondRound(t, stack, func(*redis.Client) {
		if err := stack.Faults.Kill("primary"); err != nil {
			t.Error(err)
		}
	}))
	if err == nil || !record.Interrupted {
		t.Fatalf("error = %v, want an interrupted run", err)
	}
	if record, err = Run(t.Context(), plan, processtest.Start(t, plan.Spec()), dir, record,
		func(Progress) {}); err != nil {
		t.Fatal(err)
	}
	if setnx := &record.Paths[1]; len(setnx.Runs) != plan.Rounds+1 || analysis.CountOutcomes(setnx).Errors > 0 {
		t.Errorf("%d runs with %+v, want the aborted one repeated", len(setnx.Runs), analysis.CountOutcomes(setnx))
	}
	checkWarning(t, record, `^Round 2 was aborted and was repeated: .*connection refused`)
}

// Each remedy adds one round trip, so all of them pay for the network, not only WAIT.
func TestRun_OneExtraRoundTrip(t *testing.T) {
	const rtt = 5 * time.Millisecond
	plan := runPlan(t, "setnx", "setnx-wait", "fencing", "idempotent")
	plan.Rate = 100
	plan.Duration = 400 * time.Millisecond
	plan.Ledger = true
	plan.ReplicaRTTs, plan.LedgerRTTs = []time.Duration{rtt}, []time.Duration{rtt}
	record, err := Run(t.Context(), plan, processtest.Start(t, plan.Spec()), newRunDir(t), nil, func(Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	for i, want := range []string{"+1 replica round trip", "+1 ledger round trip, +1 commit", "+1 ledger round trip"} {
		p := record.Paths[2+i]
		cost := p.Cost[results.SpanJob][results.P50]
		if rtts := float64(cost.DiffNS) / float64(rtt); rtts < 0.7 || rtts > 1.6 || !cost.Resolved() {
			t.Errorf("%s costs %s, want one RTT of %v", p.Path, text.Cost(cost), rtt)
		}
		if got := text.ExtraWork(p, record.Paths[1]); got != want {
			t.Errorf("%s: extra work = %q, want %q", p.Path, got, want)
		}
		for _, run := range p.Runs {
			if jobs := run.Spans[results.SpanEffect].Count + run.Driver.Excluded; jobs != run.Offered || run.Interleaved != 5 {
				t.Errorf("%s: %d jobs in %d operations, %d paths interleaved", p.Path, jobs, run.Offered, run.Interleaved)
			}
		}
	}
}

// A job of five round trips of 10 ms limits 12 workers to 240 jobs a second.
func TestRun_JobAtLowerRate(t *testing.T) {
	envtest.Long(t)
	plan := runPlan(t, "setnx")
	plan.Rate = 300
	plan.Rounds = 1
	plan.Ledger = true
	plan.Workers = 12
	plan.LedgerRTTs = []time.Duration{10 * time.Millisecond}
	record, err := Run(t.Context(), plan, processtest.Start(t, plan.Spec()), newRunDir(t), nil, func(Progress) {})
	if err != nil {
		t.Fatal(err)
	}
	c := results.Comparisons(record.Paths)
	if len(c) != 2 || c[0].RatePerS != 300 || c[0].Effect != results.EffectNone || c[1].RatePerS > 150 ||
		c[1].Effect != results.EffectCharge {
		t.Errorf("comparisons = %+v, want the lock at 300/s and the job at half of that or less", c)
	}
}

func TestPlan_Isolated(t *testing.T) {
	plan := DefaultPlan()
	entry := results.Path{Conditions: plan.Conditions(results.Network{ReplicaRTTNS: 1e6, LedgerRTTNS: 1e6})}
	for path, want := range map[string]bool{"fencing": false, "redlock": false, "zookeeper": true, "redisson": true,
		"waitaof": true} {
		if got := plan.isolated(mustFind(t, path), entry); got != want {
			t.Errorf("isolated(%s) = %v, want %v", path, got, want)
		}
	}
	if plan.Hold = time.Second; !plan.isolated(mustFind(t, "setnx"), entry) {
		t.Error("a path whose locks outlast its slice is not isolated")
	}
}
