package store

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func benchText(t *testing.T, r *results.Record) string {
	t.Helper()
	var out bytes.Buffer
	if err := writeBench(&out, r); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWriteBench_Golden(t *testing.T) {
	run := results.Run{Verdict: results.Valid, Completed: 6000, Granted: 3000, Spans: map[results.SpanName]results.Span{
		results.SpanAcquire: resultstest.SpanOf(1_000_000), results.SpanJob: resultstest.SpanOf(2_000_000),
		results.SpanLag: resultstest.SpanOf(50_000)}}
	path := func(name string, effect results.Effect, runs ...results.Run) results.Path {
		return results.Path{Path: name, Conditions: results.Conditions{RatePerS: 1e6, Effect: effect}, Runs: runs}
	}
	wait := path("setnx-wait", results.EffectCharge, run)
	wait.Options, wait.ReplicaRTTNS = map[string]string{"round-trips": "2"}, 1e6
	resultstest.Golden(t, "bench.txt", benchText(t, &results.Record{
		Plan:        results.Plan{Keys: 1, HotShare: 0.5, HoldNS: 5e6},
		Environment: results.Environment{OS: "linux", CPU: "a CPU"},
		Paths: []results.Path{
			wait,
			path("fencing", results.EffectNone, run), // no BenchmarkCharge
			path("optimistic", results.EffectCharge, run), // no BenchmarkAcquire
			// 200 samples have a P50 and no P99. A run without operations has no line, but a failing path has.
			path("setnx", results.EffectNone, resultstest.Run(0, slices.Repeat([]int64{1000}, 200)...), resultstest.Run(1)),
			resultstest.FailingPath(),
		},
	}))
}

func TestWriteBench_Benchfmt(t *testing.T) {
	r := resultstest.Reference[results.Record](t, "charge/run.json")
	r.Paths = r.Paths[:5] // the first network
	for i := range r.Paths {
		for j := range r.Paths[i].Runs {
			r.Paths[i].Runs[j].Verdict, r.Paths[i].Runs[j].AcquireVerdict = results.Valid, results.Valid
		}
	}
	r.Paths[3].Options = map[string]string{"note": "a b/c"}
	r.Paths[3].Runs[0].AcquireVerdict = results.Saturated
	reader := benchfmt.NewReader(strings.NewReader(benchText(t, r)), "bench.txt")
	verdicts := map[string]int{}
	for reader.Scan() {
		switch record := reader.Result().(type) {
		case *benchfmt.SyntaxError:
			t.Fatal(record)
		case *benchfmt.Result:
			verdicts[record.GetConfig("verdict")]++
			if _, parts := record.Name.Parts(); len(parts) != 2 {
				t.Fatalf("%s has %d parts, want 2", record.Name, len(parts))
			}
		}
	}
	if runs := r.Count(); verdicts["saturated"] != 1 || verdicts["valid"] != runs-1 {
		t.Errorf("got verdicts %v, want 1 saturated acquire and %d valid", verdicts, runs-1)
	}
}

func TestWriteBench_Benchstat(t *testing.T) {
	if testing.Short() {
		t.Skip("long: builds benchstat")
	}
	path := filepath.Join(t.TempDir(), "bench.txt")
	if err := os.WriteFile(path, []byte(benchText(t, resultstest.Reference[results.Record](t, "charge/run.json"))),
		0o644); err != nil {
		t.Fatal(err)
	}
	out, err := exec.Command("go", "tool", "-modfile=../../.ci/tools/go.mod", "benchstat", "-filter", "verdict:valid",
		"-col", "/path", path).CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	// The header of each table is a line of paths, with the baseline first, and a line of units.
	var headers [][]string
	for line := range strings.Lines(string(out)) {
		if strings.ContainsRune(line, '│') {
			headers = append(headers, strings.Fields(strings.ReplaceAll(line, "│", " ")))
		}
	}
	if !slices.ContainsFunc(headers, func(units []string) bool { return slices.Contains(units, "p99-sec") }) {
		t.Fatalf("got no table of p99-sec, want one:\n%s", out)
	}
	const baseline = "setnx@replica=1ms,ledger=1ms,client=1ms"
	if paths := headers[0]; paths[0] != baseline || !slices.Contains(paths, "setnx-wait") {
		t.Errorf("got columns %q, want %s first, and setnx-wait", paths, baseline)
	}
}
