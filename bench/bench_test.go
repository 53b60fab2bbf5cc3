// The b.Loop of these benchmarks is empty on purpose. A loop starts an operation only when the last one has ended, and
// so hides stalls. They run lockcost's open-loop driver instead, and report its percentiles as custom metrics.

package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/serverflags"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process"
	"lockcost/env/reexec"
	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/workloads"
)

var benchPaths = flag.String("paths", "setnx,setnx-wait,fencing,idempotent", "comma-separated paths to benchmark")

// defaultBenchtime gives each path ten rounds, and enough arrivals for a P99.9.
const defaultBenchtime = "5000x"

func TestMain(m *testing.M) {
	reexec.Main(cost.Subprocesses()...)
	_ = flag.Set("test.benchtime", defaultBenchtime) // the command line overrides it
	flag.Parse()
	if flag.Lookup("test.bench").Value.String() != "" {
		if flag.Lookup("test.run").Value.String() == "" {
			_ = flag.Set("test.run", "^$") // the test below would run the benchmarks again
		}
		if d, err := time.ParseDuration(flag.Lookup("test.benchtime").Value.String()); err == nil {
			_ = flag.Set("test.benchtime", fmt.Sprintf("%.0fx", max(1, d.Seconds()*cost.DefaultPlan().Rate)))
		}
		_ = flag.Set("test.benchmem", "false") // it would count the allocations of the empty loop
		if err := placement.Enter(); err != nil {
			fmt.Fprintln(os.Stderr, err)
		}
		awaitGoCommand()
		load.DeferGC()
	}
	m.Run()
	// Printed any earlier, a note would split a line of results. b.Log prints nothing if there are sub-benchmarks.
	for i, record := range records {
		notes := text.JoinNonEmpty(" ", latencytext.Problems(record), latencytext.Noise(record))
		notes = strings.ReplaceAll(notes, "--duration", "-benchtime")
		if notes != "" && len(records) > 1 {
			notes = fmt.Sprintf("Repetition %d: %s", i+1, notes)
		}
		if notes != "" {
			fmt.Fprintln(os.Stderr, notes)
		}
	}
}

// BenchmarkAcquire reports how long the job takes to acquire its lock.
func BenchmarkAcquire(b *testing.B) { benchmark(b, latency.SpanAcquire) }

// BenchmarkCharge reports how long the whole job takes.
func BenchmarkCharge(b *testing.B) { benchmark(b, latency.SpanJob) }

// records holds a run of all paths for each repetition of -count. Sub-benchmarks that ran
// one after the other would differ by the drift of the machine more than by their paths.
// So all paths are measured interleaved, and each sub-benchmark reports its share.
var records []*latency.Record

func benchmark(b *testing.B, metric latency.SpanName) {
	plan := benchPlan(b)
	if records == nil { // now, because the names of the sub-benchmarks have the measured rates
		records = append(records, measure(b, plan))
	}
	plan.JobRate = latency.Tables(records[0].Entries)[0].Job.RatePerS // so that the names hold for every repetition
	for _, path := range plan.Paths {
		entry := latency.Entry{Path: path.Name, Options: path.Options(), Conditions: plan.Conditions(results.Network{})}
		if !entry.Measures(metric) {
			continue
		}
		if measured := find(records[0], path.Label(), metric); measured != nil {
			entry = *measured
		}
		repetition := 0
		b.Run(runstore.BenchName(entry), func(b *testing.B) {
			for b.Loop() { // only sets b.N, and makes testing call this function once per repetition
			}
			if repetition == len(records) {
				records = append(records, measure(b, plan))
			}
			report(b, records[repetition], path.Label(), metric)
			repetition++
		})
	}
}

// benchPlan plans as many arrivals of each path as -benchtime has iterations.
func benchPlan(b *testing.B) cost.Plan {
	plan := cost.DefaultPlan()
	plan.RelaxedLedger, plan.SkipUnsupported = true, true
	servers, err := serverflags.FromEnvironment()
	failOn(b, err)
	plan.Ledger = servers == nil || servers.Ledger != ""
	for name := range strings.SplitSeq(*benchPaths, ",") {
		path, err := workloads.Find(name)
		if err != nil {
			b.Fatal(err)
		}
		plan.Paths = append(plan.Paths, path)
	}
	if plan.NeedsRandomArrivals() {
		plan.Arrivals = load.Poisson
	}
	arrivals, _ := strconv.Atoi(strings.TrimSuffix(flag.Lookup("test.benchtime").Value.String(), "x"))
	total := time.Duration(float64(arrivals) / plan.Rate * float64(time.Second))
	plan.Rounds = max(1, int(total/plan.Duration))
	plan.Duration = total / time.Duration(plan.Rounds)
	return plan
}

// measure runs the plan on fresh servers, as lockcost run does.
func measure(b *testing.B, plan cost.Plan) *latency.Record {
	plan.Seed = rand.Uint64()
	failOn(b, plan.Check())
	dir, err := runstore.Runs.Create(b.TempDir())
	if err != nil {
		b.Fatal(err)
	}
	defer dir.Close()
	stack, err := startBenchStack(b.Context(), plan)
	failOn(b, err)
	record, err := cost.Run(b.Context(), plan, stack, dir, nil, func(experiment.Progress) {})
	failOn(b, errors.Join(err, stack.Close()))
	if anomalies := latencytext.Anomalies(record.Anomalies); anomalies != "" {
		b.Fatal(anomalies)
	}
	return record
}

// failOn ends the benchmark if there is an error. Its advice names variables in place of the command's flags.
func failOn(b *testing.B, err error) {
	b.Helper()
	if err != nil {
		b.Fatal(serverflags.InVariables(err.Error()))
	}
}

// find returns the entry that has a metric of the named path, or nil if the path was skipped.
func find(record *latency.Record, name string, metric latency.SpanName) *latency.Entry {
	for i, e := range record.Entries {
		if e.Name() == name && e.Measures(metric) {
			return &record.Entries[i]
		}
	}
	return nil
}

func report(b *testing.B, record *latency.Record, name string, metric latency.SpanName) {
	entry := find(record, name, metric)
	if entry == nil {
		envtest.Missing(b, record.Plan.NotRun)
		return
	}
	b.ReportMetric(0, "ns/op") // it would only restate the rate
	for _, m := range runstore.BenchMetrics(*entry, metric) {
		b.ReportMetric(m.Value, m.Unit)
	}
}

// startBenchStack connects to the servers in the LOCKCOST_* variables, as lockcost env sets
// them, or else starts those that the plan needs.
func startBenchStack(ctx context.Context, plan cost.Plan) (*env.Stack, error) {
	backend, err := serverflags.FromEnvironment()
	if err != nil {
		return nil, err
	}
	if backend != nil {
		stack, err := backend.Start(ctx, plan.Spec())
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
	return process.Backend{}.Start(ctx, spec)
}

func TestBenchmarks_EachRepetitionIsMeasured(t *testing.T) {
	envtest.Long(t)
	out, err := exec.Command(os.Args[0], "-test.bench=.", "-test.benchtime=100ms", "-test.count=2").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	var got, want []string
	for _, name := range []string{"Acquire", "Charge"} {
		for _, path := range []string{"setnx", "setnx-wait", "fencing", "idempotent"} {
			want = append(want, slices.Repeat([]string{"Benchmark" + name + "/path=" + path}, 2)...)
		}
	}
	var p50s [2][]string
	result := regexp.MustCompile(`(?m)^(Benchmark\S+)/rate=(\d+)\S*\s+100\s(.*)`)
	for i, line := range result.FindAllStringSubmatch(string(out), -1) {
		got = append(got, line[1])
		p50s[i%2] = append(p50s[i%2], line[3])
		if strings.HasPrefix(line[1], "BenchmarkAcquire") && line[2] != "1000" {
			t.Errorf("%s has a rate of %s, want 1000", line[1], line[2])
		}
	}
	if !slices.Equal(got, want) || slices.Equal(p50s[0], p50s[1]) {
		t.Errorf("got\n%s\nwant %q, each with 100 arrivals, and with new values in the second repetition", out, want)
	}
}

func TestBenchmarks_OneArrival(t *testing.T) {
	envtest.Long(t)
	out, err := exec.Command(os.Args[0], "-test.bench=Acquire", "-test.benchtime=1x", "-test.benchmem").CombinedOutput()
	if text := string(out); err != nil || !strings.Contains(text, "raise -benchtime") || strings.Contains(text, "allocs") {
		t.Errorf("got %v and\n%s\nwant the advice to raise -benchtime, and no allocations", err, out)
	}
}
