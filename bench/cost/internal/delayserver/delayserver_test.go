package delayserver

import (
	"context"
	"net"
	"os"
	"os/exec"
	"strconv"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/env/reexec"
	"lockcost/plots/latencytext"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestMain(m *testing.M) {
	reexec.Main(Worker())
	if err := placement.Enter(); err != nil {
		panic(err)
	}
	load.DeferGC()
	os.Exit(m.Run())
}

// Nine short rounds must resolve a latency difference of 100 µs.
func TestLoad_Resolves100Microseconds(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.RequireDedicatedCPU(t)
	envtest.Retry(t, testLoadResolves100Microseconds)
}

func testLoadResolves100Microseconds(t *testing.T, times *envtest.Times) {
	plan := load.Plan{Rate: 1000, Duration: 400 * time.Millisecond, Warmup: 20 * time.Millisecond, Timeout: time.Second}
	entries := []latency.Entry{{Path: "fast"}, {Path: "slower"}}
	for i, delay := range []time.Duration{200 * time.Microsecond, 300 * time.Microsecond} {
		server, err := Start(t.Context(), placement.Current().Pin(), delay)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		for round := range 9 {
			spans := drive(t, plan, server.Locker()).Recorded
			entries[i].Rounds = append(entries[i].Rounds, latency.Round{
				Number: round, Spans: spans,
				Judgment: latency.Judgment{Verdict: latency.Valid},
			})
		}
	}
	if err := analysis.Summarize(entries); err != nil {
		t.Fatal(err)
	}
	cost := entries[1].Cost[latency.SpanAcquire][results.P50]
	if !cost.Resolved() || cost.DiffNS < 50_000 || cost.DiffNS > 200_000 {
		times.Errorf("P50 difference = %s, want about 100 µs", latencytext.Cost(cost))
	}
}

// BenchmarkPing compares the peak throughput of the load generator with that of
// redis-benchmark. Both send PING on the same number of connections, from the same CPUs.
func BenchmarkPing(b *testing.B) {
	addr := processtest.Start(b, env.Spec{Pin: placement.Current().Pin()}).Redis.Primary
	b.Run("driver=lockcost", func(b *testing.B) {
		client, err := redis.Open(b.Context(), redis.Config{Redis: env.Redis{Primary: addr}, PoolSize: connections})
		if err != nil {
			b.Fatal(err)
		}
		defer client.Close()
		// Far more load than the workers can handle turns the generator into a closed loop.
		duration := time.Duration(b.N) * time.Second / load.MaxRate
		plan := load.Plan{Rate: load.MaxRate, Duration: duration, Timeout: time.Minute}
		b.ResetTimer()
		if done := drive(b, plan, redis.NewPing(client)).Done; done != int64(b.N) {
			b.Fatalf("%d PINGs succeeded, want %d", done, b.N)
		}
	})
	b.Run("driver=redis-benchmark", func(b *testing.B) {
		program := processtest.Program(b, programs.Program{
			Names: []string{"redis-benchmark"}, Package: programs.RedisCLI.Package,
		})
		host, port, _ := net.SplitHostPort(addr)
		out, err := exec.CommandContext(b.Context(), program, "-h", host, "-p", port, "-q",
			"-c", strconv.Itoa(connections), "-n", strconv.Itoa(b.N), "PING").CombinedOutput()
		if err != nil {
			b.Fatalf("redis-benchmark: %v: %s", err, out)
		}
	})
}

// drive runs the plan with one worker for each connection.
func drive(t testing.TB, plan load.Plan, locker lock.Locker) *load.Recording {
	t.Helper()
	plan.Workers = connections
	plan.Stages = []latency.SpanName{latency.SpanAcquireService}
	recording, err := load.Run(t.Context(), plan, load.Operation(func(ctx context.Context, o *load.Op) error {
		_, err := locker.TryLock(ctx, "", time.Second)
		o.End(0)
		return err
	}).Job)
	if err != nil {
		t.Fatal(err)
	}
	return recording
}
