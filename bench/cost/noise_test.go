package cost

import (
	"runtime"
	"slices"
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

// noisePlan returns a short plan whose disturbed rounds are repeated, and its servers.
func noisePlan(t *testing.T) (Plan, *env.Stack) {
	t.Helper()
	if runtime.GOOS != "linux" {
		envtest.Missing(t, "only Linux reports the CPU time of other processes")
	}
	t.Setenv(RepeatEnv, "")
	plan := runPlan(t, "setnx")
	plan.Rate, plan.Rounds, plan.Warmup, plan.Duration = 500, 3, 0, 400*time.Millisecond
	return plan, processtest.Start(t, plan.Spec())
}

// disturbIn returns a watcher that keeps every CPU busy during the rounds for which in returns true.
func disturbIn(t *testing.T, in func(round int) bool) func(experiment.Progress) {
	stop := func() {}
	return func(p experiment.Progress) {
		if p.Unit == "rounds" && p.Interval == nil {
			stop()
			if in(p.Done) {
				stop = envtest.Disturb(t, runtime.NumCPU())
			}
		}
	}
}

func inRound(round int) func(latency.Run) bool {
	return func(run latency.Run) bool { return run.Round == round }
}

func TestRun_RepeatsDisturbedRound(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t) // for the other rounds
	plan, stack := noisePlan(t)
	dir := newRunDir(t)
	_, err := Run(t.Context(), plan, stack, dir, nil, disturbIn(t, func(round int) bool { return round == 1 }))
	if err != nil {
		t.Fatal(err)
	}
	record, err := runstore.Runs.Load(dir.Name())
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range record.Paths {
		i := slices.IndexFunc(p.Discarded, inRound(1))
		if i < 0 || p.Discarded[i].OtherProcessesRatio < 0.1 || len(p.Runs) != plan.Rounds {
			t.Fatalf("%s has %d rounds and has discarded %+v, want the second round replaced", p.Path, len(p.Runs), p.Discarded)
		}
		intervals, err := hlog.Read(p, dir.Name())
		if err != nil || !slices.ContainsFunc(intervals, func(i hlog.Interval) bool { return i.Round == 1 }) {
			t.Errorf("the log of %s lacks the discarded round: %v", p.Path, err)
		}
	}
	checkWarning(t, record, `^\d rounds? w\w+ discarded and repeated because of other processes`)
}

func TestRun_MachineStaysDisturbed(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	plan, stack := noisePlan(t)
	envtest.Disturb(t, runtime.NumCPU())
	announced := false
	record, err := Run(t.Context(), plan, stack, newRunDir(t), nil, func(p experiment.Progress) {
		announced = announced || strings.Contains(p.Warning, "this machine is busy")
		if p.Unit == "rounds" && (!announced || p.Total != plan.Rounds+p.Added) {
			t.Errorf("got the progress %+v, want it after a warning, and with the repeats marked as added", p)
		}
	})
	if err != nil {
		t.Fatal(err)
	}
	if setnx := record.Paths[1]; len(setnx.Runs) != plan.Rounds || len(setnx.Discarded) != 1 {
		t.Errorf("got %d rounds and %d discarded ones, want %d and one repeat, after which calm would come too late",
			len(setnx.Runs), len(setnx.Discarded), plan.Rounds)
	}
	checkWarning(t, record, `^This machine stayed disturbed`)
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
	} {
		t.Run(name, func(t *testing.T) {
			envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
				plan, stack := noisePlan(t)
				watch := inSecondRound(t, stack, func(c *redis.Client) { inject(t, c) })
				record, err := Run(t.Context(), plan, stack, newRunDir(t), nil, watch)
				if err != nil {
					t.Fatal(err)
				}
				setnx := record.Paths[1]
				if p99 := time.Duration(setnx.Summary[latency.SpanAcquire][results.P99].ValueNS); p99 < stall/4 {
					times.Errorf("P99 = %v, want a good part of %v; %d rounds were discarded", p99, stall, len(setnx.Discarded))
					return
				}
				if !slices.ContainsFunc(setnx.Runs, inRound(1)) {
					t.Error("the round with the stall was discarded")
				}
				if !setnx.Disturbed() { // otherwise the warning is about the machine
					checkWarning(t, record, `^(A server|Something) stalled during the acquire`)
				}
			})
		})
	}
}

// The child of BGSAVE keeps a CPU busy without a stall that would keep the round anyway.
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
		run := measureWithFault(t, stack, plan, duringRun, func() {
			start := time.Now()
			client.BgSave(t.Context())
			for client.InfoMap(t.Context(), "persistence").Item("Persistence", "rdb_bgsave_in_progress") == "1" {
				time.Sleep(20 * time.Millisecond)
			}
			child = time.Since(start)
		})
		if !run.Strained {
			t.Errorf("got the noise %+v, want it marked as possibly caused by the snapshot", run.Noise)
		}
		if others := time.Duration(run.OtherProcessesRatio * float64(run.CPUs) * float64(run.WindowNS)); others > child/2 {
			times.Errorf("other processes ran for %v during a snapshot of %v", others, child)
		}
	})
}

// The user's Redis may be one of the other processes.
func TestMeasure_OnlyTheDriverWithUsersServers(t *testing.T) {
	envtest.Idle(t)
	plan, stack := noisePlan(t)
	users := &env.Stack{Backend: "external", Redis: stack.Redis}
	run := measureWithFault(t, users, plan, beforeRun, func() { envtest.Disturb(t, 1) })
	if want := (latency.Noise{WindowNS: run.WindowNS, DriverPauseRatio: run.DriverPauseRatio}); run.Noise != want {
		t.Errorf("got the noise %+v, want only that of the driver", run.Noise)
	}
}
