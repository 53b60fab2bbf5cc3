package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/placement"
	"lockcost/env/process"
	"lockcost/env/reexec"
	"lockcost/results"
	"lockcost/workloads"
)

var benchPaths = flag.String("paths", "",
	"comma-separated paths to benchmark instead of the default four, each on fresh servers")

// defaultBenchtime has enough arrivals for a P99.9.
const defaultBenchtime = "4000x"

func TestMain(m *testing.M) {
	reexec.Main(append(Subprocesses(), starvedWorker())...)
	_ = flag.Set("test.benchtime", defaultBenchtime) // the command line overrides it
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() != "" {
		if flag.Lookup("test.run").Value.String() == "" {
			_ = flag.Set("test.run", "^$") // the tests take minutes, and must not be pinned to one CPU
		}
		if err := placement.Enter(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		load.DeferGC()
	}
	m.Run()
}

// BenchmarkAcquire acquires and releases a lock at each arrival, like lockcost run --ledger none.
func BenchmarkAcquire(b *testing.B) { benchmark(b, results.SpanAcquire) }

// BenchmarkCharge does the whole job at each arrival, like lockcost run.
func BenchmarkCharge(b *testing.B) { benchmark(b, results.SpanJob) }

func benchmark(b *testing.B, span results.SpanName) {
	if *benchPaths == "" {
		benchmarkOnOneStack(b, span, "setnx", "setnx-wait", "fencing", "idempotent")
		return
	}
	for name := range strings.SplitSeq(*benchPaths, ",") {
		benchmarkOnOneStack(b, span, name)
	}
}

// benchmarkOnOneStack runs a sub-benchmark for each path. The first one that is selected
// starts the servers, and they are stopped before it returns.
func benchmarkOnOneStack(b *testing.B, span results.SpanName, names ...string) {
	plan := DefaultPlan()
	plan.Ledger = span == results.SpanJob
	plan.RelaxedLedger = true
	plan.SkipUnsupported = true
	if plan.Ledger && os.Getenv("LOCKCOST_REDIS")+os.Getenv("LOCKCOST_SENTINEL") != "" &&
		os.Getenv("LOCKCOST_LEDGER") == "" {
		b.Skip("LOCKCOST_LEDGER is not set")
	}
	for _, name := range names {
		if path := mustFind(b, name); plan.Ledger || !path.NeedsLedger() {
			plan.Paths = append(plan.Paths, path)
		}
	}
	ctx := b.Context()
	stop := func() error { return nil }
	start := sync.OnceValues(func() (*Testbed, error) {
		stack, err := startBenchStack(ctx, plan)
		if err != nil {
			return nil, err
		}
		testbed, err := NewTestbed(ctx, plan, stack, func(string) {})
		if err != nil {
			return nil, errors.Join(err, stack.Close())
		}
		stop = func() error { return errors.Join(testbed.Close(ctx), stack.Close()) }
		return testbed, nil
	})
	for _, path := range plan.Paths {
		b.Run(fmt.Sprintf("path=%s/rate=%v", path.Label(), plan.Rate), func(b *testing.B) {
			testbed, err := start()
			if err != nil {
				b.Fatal(err)
			}
			report(b, measureArrivals(b, testbed, path), span)
		})
	}
	if err := stop(); err != nil {
		b.Error(err)
	}
}

// measureArrivals measures b.N arrivals in a solo run.
func measureArrivals(b *testing.B, testbed *Testbed, path workloads.Path) results.Run {
	if !slices.ContainsFunc(testbed.Paths, func(p workloads.Path) bool { return p.Label() == path.Label() }) {
		envtest.Missing(b, testbed.skipped)
	}
	s := Schedule{Paths: []workloads.Path{path}, Conditions: testbed.plan.Conditions(results.Network{})}
	s.Duration = time.Duration(float64(b.N) / s.RatePerS * float64(time.Second))
	b.ResetTimer()
	runs, err := testbed.Measure(b.Context(), s, func(Interval) {})
	if err != nil {
		b.Fatal(err)
	}
	if run := runs[0]; run.Verdict != results.Valid && int64(b.N) >= results.MinSamples(results.P99) {
		b.ReportMetric(1, strings.ToUpper(string(run.Verdict)))
		b.Logf("%s: %s", run.Verdict, strings.Join(run.Reasons, "; "))
	}
	return runs[0]
}

func report(b *testing.B, run results.Run, span results.SpanName) {
	b.ReportMetric(0, "ns/op") // it would only restate the rate
	for p, unit := range map[results.Percentile]string{results.P50: "p50-ns", results.P99: "p99-ns",
		results.P999: "p99.9-ns"} {
		if ns, enough := run.Spans[span].At(p); enough {
			b.ReportMetric(float64(ns), unit)
		}
	}
	if lag, enough := run.Spans[results.SpanLag].At(results.P99); enough {
		b.ReportMetric(float64(lag), "lag-p99-ns")
	}
	b.ReportMetric(float64(run.Granted)/float64(max(run.Completed, 1)), "granted/op")
}

// startBenchStack connects to the servers in the LOCKCOST_* variables, as lockcost env sets
// them, or else starts those that the plan needs.
func startBenchStack(ctx context.Context, plan Plan) (*env.Stack, error) {
	provider := external.Provider{
		Redis: os.Getenv("LOCKCOST_REDIS"), ReplicaAddrs: getenvList("LOCKCOST_REPLICAS"),
		Sentinels:  getenvList("LOCKCOST_SENTINEL"),
		MasterName: os.Getenv("LOCKCOST_MASTER_NAME"), Ledger: os.Getenv("LOCKCOST_LEDGER"),
		NATMap:       getenvList("LOCKCOST_VIA"),
		RedlockNodes: getenvList("LOCKCOST_REDLOCK"), Services: map[*env.Service][]string{},
		TLS: external.TLSFiles{
			CA: os.Getenv("LOCKCOST_TLS_CA"), Cert: os.Getenv("LOCKCOST_TLS_CERT"), Key: os.Getenv("LOCKCOST_TLS_KEY"),
		},
	}
	for _, s := range workloads.Services() {
		if addrs := getenvList(s.Variable("")); len(addrs) > 0 {
			provider.Services[s.Service] = addrs
		}
	}
	if provider.Redis != "" || len(provider.Sentinels) > 0 {
		stack, err := provider.Start(ctx, plan.Spec())
		if err == nil {
			stack.Pinned, err = placement.Parse(os.Getenv("LOCKCOST_SERVER_CPUS")) // set by lockcost env
		}
		return stack, err
	}
	spec := plan.Spec()
	if plan.Uses(workloads.Redis) {
		spec.Replicas, spec.Sentinels = 1, 3
	}
	spec.Pin = placement.Current().Pin()
	return process.Provider{}.Start(ctx, spec)
}

func getenvList(variable string) []string {
	if v := os.Getenv(variable); v != "" {
		return strings.Split(v, ",")
	}
	return nil
}

// By default only the four paths run, whatever else is installed: other servers and JVMs
// would share their CPU.
func TestBenchmarks_FourPaths(t *testing.T) {
	envtest.Long(t)
	out, err := exec.Command(os.Args[0], "-test.bench=.", "-test.benchtime=1x").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var want []string
	for _, name := range []string{"Acquire", "Charge"} {
		for _, path := range []string{"setnx", "setnx-wait", "fencing", "idempotent"} {
			want = append(want, "Benchmark"+name+"/path="+path+"/rate=1000")
		}
	}
	if got := regexp.MustCompile(`(?m)^Benchmark\S+=1000`).FindAllString(string(out), -1); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
