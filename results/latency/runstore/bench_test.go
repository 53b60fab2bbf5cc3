package runstore

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"

	"lockcost/env/envtest"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

func benchText(t *testing.T, r *latency.Record) string {
	t.Helper()
	var out bytes.Buffer
	if err := writeBench(&out, r); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWriteBench_Golden(t *testing.T) {
	round := latency.Round{
		Judgment: latency.Judgment{Verdict: latency.Valid},
		Counts:   latency.Counts{Offered: 6000, Completed: 6000, Held: 3000},
		Spans: map[latency.SpanName]results.Span{
			latency.SpanAcquire: resultstest.SpanOf(1_000_000), latency.SpanJob: resultstest.SpanOf(2_000_000),
			latency.SpanLag: resultstest.SpanOf(50_000)},
	}
	path := func(name string, effect latency.Effect, rounds ...latency.Round) latency.Entry {
		return latency.Entry{Path: name, Conditions: latency.Conditions{RatePerS: 1e6, Effect: effect}, Rounds: rounds}
	}
	wait := path("setnx-wait", latency.EffectCharge, round)
	wait.Options, wait.ReplicaRTTNS = map[string]string{"round-trips": "2"}, 1e6
	resultstest.Golden(t, "bench.txt", benchText(t, &latency.Record{
		Plan:        latency.Plan{Locking: latency.Locking{Keys: 1, HotShare: 0.5, HoldNS: 5e6}},
		Environment: results.Environment{OS: "linux", CPU: "a CPU"},
		Entries: []latency.Entry{
			wait,
			path("fencing", latency.EffectNone, round),      // no BenchmarkCharge
			path("optimistic", latency.EffectCharge, round), // no BenchmarkAcquire
			// 200 samples have a P50 and no P99. A run without operations has no line, but a failing path has.
			path("setnx", latency.EffectNone, resultstest.Round(0, slices.Repeat([]int64{1000}, 200)...), resultstest.Round(1)),
			resultstest.FailingEntry(),
		},
	}))
}

func TestWriteBench_P99IsPooled(t *testing.T) {
	r := &latency.Record{Entries: []latency.Entry{resultstest.Entry("setnx", 100, 100, 9000)}}
	r.Entries[0].Effect = latency.EffectNone
	if err := analysis.Summarize(r.Entries); err != nil {
		t.Fatal(err)
	}
	got := regexp.MustCompile(`\d+ \S*p99-ns`).FindAllString(benchText(t, r), -1)
	want := []string{"9000000 p99-ns", "100000 round-p99-ns", "100000 round-p99-ns", "9000000 round-p99-ns"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWriteBench_ArrivalsAndSamplesLeftOut(t *testing.T) {
	r := &latency.Record{Entries: []latency.Entry{resultstest.Entry("setnx", 100, 100)}}
	r.Plan.Arrivals, r.Entries[0].Effect = "poisson", latency.EffectNone
	r.Entries[0].Rounds[0].Verdict = latency.Invalid
	got := benchText(t, r)
	for _, want := range []string{"\narrivals: poisson\n", "\n# Acquire/path=setnx/rate=1000 leaves out 50.0 %"} {
		if !strings.Contains(got, want) {
			t.Errorf("got\n%s\nwant it to contain %q", got, want)
		}
	}
}

func TestWriteBench_Benchfmt(t *testing.T) {
	r := resultstest.Reference[latency.Record](t, "charge/run.json")
	r.Entries = r.Entries[:len(r.Plan.Paths)] // the first network
	for i := range r.Entries {
		for j := range r.Entries[i].Rounds {
			r.Entries[i].Rounds[j].Verdict, r.Entries[i].Rounds[j].AcquireVerdict = latency.Valid, latency.Valid
		}
	}
	r.Entries[3].Options = map[string]string{"note": "a b/c"}
	r.Entries[3].Rounds[0].AcquireVerdict = latency.Saturated
	reader := benchfmt.NewReader(strings.NewReader(benchText(t, r)), "bench.txt")
	lines := 0
	for reader.Scan() {
		switch record := reader.Result().(type) {
		case *benchfmt.SyntaxError:
			t.Fatal(record)
		case *benchfmt.Result:
			lines++
			if _, parts := record.Name.Parts(); len(parts) != 5 {
				t.Fatalf("%s has %d parts, want the path, the rate and three RTTs", record.Name, len(parts))
			}
		}
	}
	if lines != len(latency.Metrics)*(len(r.Entries)+r.Count()) {
		t.Errorf("got %d results, want both metrics for each path, and for each of %d runs", lines, r.Count())
	}
}

func TestWriteBench_Benchstat(t *testing.T) {
	envtest.Long(t) // it builds benchstat
	// The guide's command compares two runs on different networks, one of which has a saturated round.
	args := []string{"tool", "-modfile=../../../.ci/tools/go.mod", "benchstat", "-ignore", "/replica-rtt"}
	for i, verdict := range []latency.Verdict{latency.Valid, latency.Saturated} {
		e := resultstest.Entry("setnx-wait", slices.Repeat([]int64{int64(1+i) * 1000}, 6)...)
		e.ReplicaRTTNS, e.Rounds[0].Verdict = int64(i)*1e6, verdict
		file := filepath.Join(t.TempDir(), "bench.txt")
		if err := os.WriteFile(file, []byte(benchText(t, &latency.Record{Entries: []latency.Entry{e}})), 0o644); err != nil {
			t.Fatal(err)
		}
		args = append(args, file)
	}
	out, err := exec.Command("go", args...).CombinedOutput()
	want := regexp.MustCompile(`round-p99-sec.*\nAcquire/path=setnx-wait/rate=1000 .*\+100.00% \(p=\S+ n=6\)`)
	if err != nil || !want.Match(out) {
		t.Errorf("got %v and\n%s\nwant a P99 that has doubled in all six rounds", err, out)
	}
}
