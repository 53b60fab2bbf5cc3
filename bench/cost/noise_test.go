package cost

import (
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/plots/latencytext"
	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

// noisePlan returns a short plan whose disturbed moments are left out, and its servers.
func noisePlan(t *testing.T) (Plan, *env.Stack) {
	t.Helper()
	envtest.Linux(t)
	t.Setenv(NoiseFilterEnv, "")
	plan := runPlan(t, "setnx")
	plan.Rate, plan.Rounds, plan.Warmup, plan.Duration = 500, 3, 0, 400*time.Millisecond
	return plan, processtest.Start(t, plan.Spec())
}

func TestRun_LeavesOutDisturbedMoments(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		plan, stack := noisePlan(t)
		plan.Duration = time.Second
		dir := newRunDir(t)
		_, err := Run(t.Context(), plan, stack, dir, nil, inSecondRound(t, stack, func(*redis.Client) {
			defer envtest.Disturb(t, runtime.NumCPU())()
			time.Sleep(plan.Duration / 4)
		}))
		noError(t, err)
		record, err := runstore.Runs.Load(dir.Name())
		noError(t, err)
		setnx := record.Entries[1]
		if len(setnx.Rounds) != plan.Rounds {
			t.Fatalf("got %d rounds, want the planned %d", len(setnx.Rounds), plan.Rounds)
		}
		if got := setnx.Rounds[1].DisturbedRatio; got < 0.1 || got > 0.6 || setnx.Disturbed(latency.SpanAcquire) {
			times.Errorf("the round has the noise %+v, want an eighth of it and the backlog left out", setnx.Rounds[1].Noise)
			return
		}
		intervals, err := hlog.Read(setnx, dir.Name())
		noError(t, err)
		logged := hlog.Pool(intervals, func(i hlog.Interval) bool { return i.Span == latency.SpanAcquire }).Count()
		if counted := setnx.Summary[latency.SpanAcquire][results.P50].Samples; counted >= logged {
			t.Errorf("the summary has %d samples and the log %d, want the disturbed ones only in the log", counted, logged)
		}
		checkWarning(t, record, `^The percentiles leave out up to [\d.]+ % of the samples`)
	})
}

func TestRun_MachineStaysDisturbed(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	plan, stack := noisePlan(t)
	plan.Paths, plan.Duration = append(plan.Paths, mustFind(t, "fencing")), 2*plan.Duration
	envtest.Disturb(t, runtime.NumCPU())
	announced := false
	record, err := Run(t.Context(), plan, stack, newRunDir(t), nil, func(p experiment.Progress) {
		announced = announced || strings.Contains(p.Warning, "this machine is busy")
		if p.Unit == "rounds" && (!announced || p.Total != plan.Rounds) {
			t.Errorf("got the progress %+v, want it after a warning, and without added rounds", p)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if cost := record.Entries[2].Cost[latency.SpanAcquire]; cost[results.P99].Rounds == 0 {
		t.Errorf("got the costs %v, want one at P99", cost)
	}
	checkWarning(t, record, `[\d.]+ % of the CPU time, so the P99s and costs are probably too high`)
	if warnings := strings.Join(latencytext.Warnings(record), " "); strings.Contains(warnings, "A server stalled") {
		t.Errorf("the warnings blame a server: %s", warnings)
	}
}

// spinScript keeps Redis busy for ARGV[1] microseconds.
const spinScript = `
local function now() local t = redis.call('TIME') return t[1] * 1e6 + t[2] end
local stop = now() + ARGV[1]
while now() < stop do end`

func TestRun_KeepsStallOfRedis(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	const stall = 450 * time.Millisecond
	for name, inject := range map[string]func(*testing.T, *redis.Client){
		"idle": func(t *testing.T, c *redis.Client) { c.ClientPause(t.Context(), stall) },
		"busy": func(t *testing.T, c *redis.Client) { c.Eval(t.Context(), spinScript, nil, stall.Microseconds()) },
		"by a script": func(t *testing.T, c *redis.Client) {
			defer envtest.Disturb(t, 1)()
			c.ClientPause(t.Context(), stall)
			time.Sleep(stall / 4)
		},
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
				plan, stack := noisePlan(t)
				watch := inSecondRound(t, stack, func(c *redis.Client) { inject(t, c) })
				record, err := Run(t.Context(), plan, stack, newRunDir(t), nil, watch)
				if err != nil {
					t.Fatal(err)
				}
				setnx := record.Entries[1]
				if p99 := time.Duration(setnx.Summary[latency.SpanAcquire][results.P99].ValueNS); p99 < stall/4 {
					times.Errorf("P99 = %v, want a good part of %v", p99, stall)
					return
				}
				if !setnx.Disturbed(latency.SpanAcquire) { // otherwise the warning is about the machine
					checkWarning(t, record, `^(A server|Something) stalled during the acquire`)
				}
			})
		})
	}
}

// The child of BGSAVE keeps a CPU busy, but is no other process.
func TestMeasure_SnapshotIsNoNoise(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		plan, stack := noisePlan(t)
		plan.Duration = 2500 * time.Millisecond
		client := envtest.Client(t, stack, stack.Redis.Primary)
		const fill = `for i = 1, 400000 do redis.call('SET', 'fill:' .. i, string.rep(redis.sha1hex(i), 5)) end`
		if err := client.WithTimeout(envtest.Timeout).Eval(t.Context(), fill+" return 1", nil).Err(); err != nil {
			t.Fatal(err)
		}
		var child time.Duration
		round := measureWithFault(t, stack, plan, duringRun, func() {
			start := time.Now()
			client.BgSave(t.Context())
			for client.InfoMap(t.Context(), "persistence").Item("Persistence", "rdb_bgsave_in_progress") == "1" {
				time.Sleep(20 * time.Millisecond)
			}
			child = time.Since(start)
		})
		if !round.Strained {
			t.Errorf("got the noise %+v, want it marked as possibly caused by the snapshot", round.Noise)
		}
		others := time.Duration(round.OtherProcessesRatio * float64(round.CPUs) * float64(round.WindowNS))
		if others > child/2 {
			times.Errorf("other processes ran for %v during a snapshot of %v", others, child)
		}
	})
}

// The user's Redis may be one of the other processes.
func TestMeasure_OnlyTheDriverWithUsersServers(t *testing.T) {
	envtest.Idle(t)
	plan, stack := noisePlan(t)
	users := &env.Stack{Backend: "external", Redis: stack.Redis}
	round := measureWithFault(t, users, plan, beforeRun, func() { envtest.Disturb(t, 1) })
	if round.OtherProcessesRatio > 0 || round.StealRatio > 0 {
		t.Errorf("got the noise %+v, want only that of the driver", round.Noise)
	}
}
