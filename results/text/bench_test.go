package text

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/perf/benchfmt"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/resultstest"
)

func benchText(t *testing.T, r *results.Record) string {
	t.Helper()
	var out bytes.Buffer
	if err := WriteBench(&out, r); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestWriteBench_Format(t *testing.T) {
	run := results.Run{Verdict: results.Valid, Completed: 6000, Granted: 3000, Spans: map[results.SpanName]results.Span{
		results.SpanAcquire: resultstest.SpanOf(1_000_000), results.SpanJob: resultstest.SpanOf(2_000_000),
		results.SpanLag: resultstest.SpanOf(50_000)}}
	r := &results.Record{Plan: results.Plan{Effect: results.EffectCharge, RatePerS: 1_000_000},
		Environment: results.Environment{OS: "linux", CPU: "a CPU"},
		Paths: []results.Path{{Path: "setnx-wait", Options: map[string]string{"round-trips": "2"},
			Conditions: results.Conditions{RatePerS: 1e6, Effect: results.EffectCharge,
				Network: results.Network{ReplicaRTTNS: 1e6}}, Runs: []results.Run{run}}}}
	const want = `goos: linux
pkg: lockcost/bench
cpu: a CPU
verdict: valid
BenchmarkAcquire/path=setnx-wait:round-trips=2@replica=1ms/rate=1000000` +
		`	6000	1000000 p50-ns	1000000 p99-ns	1000000 p99.9-ns` +
		`	50000 lag-p99-ns	0.5 granted/op
BenchmarkCharge/path=setnx-wait:round-trips=2@replica=1ms/rate=1000000` +
		`	6000	2000000 p50-ns	2000000 p99-ns	2000000 p99.9-ns` +
		`	50000 lag-p99-ns	0.5 granted/op
`
	if got := benchText(t, r); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	r.Paths[0].Effect = results.EffectNone
	if strings.Contains(benchText(t, r), "BenchmarkCharge") {
		t.Error("a charge was reported where none was made")
	}
}

func TestWriteBench_LocklessPath(t *testing.T) {
	run := results.Run{Verdict: results.Valid, Completed: 6000, Granted: 6000,
		Spans: map[results.SpanName]results.Span{results.SpanAcquire: resultstest.SpanOf(100),
			results.SpanJob: resultstest.SpanOf(2_000_000)}}
	text := benchText(t, &results.Record{Plan: results.Plan{Effect: results.EffectCharge},
		Paths: []results.Path{{Path: "optimistic", Conditions: results.Conditions{Effect: results.EffectCharge},
			Runs: []results.Run{run}}}})
	if strings.Contains(text, "BenchmarkAcquire") || !strings.Contains(text, "BenchmarkCharge/path=optimistic/") {
		t.Error(text)
	}
}

func TestWriteBench_ConfigLines(t *testing.T) {
	run := results.Run{Verdict: results.Valid, Completed: 6000, Granted: 6000,
		Spans: map[results.SpanName]results.Span{results.SpanJob: resultstest.SpanOf(2_000_000)}}
	text := benchText(t, &results.Record{Plan: results.Plan{Effect: results.EffectCharge, Orders: 1, HoldNS: 5e6},
		Paths: []results.Path{{Path: "setnx", Runs: []results.Run{run}}}})
	for _, want := range []string{"\norders: 1\nhold: 5ms\n"} {
		if !strings.Contains(text, want) {
			t.Errorf("%q is not in\n%s", want, text)
		}
	}
}

func TestWriteBench_MissingPercentiles(t *testing.T) {
	h := hlog.NewHistogram()
	for range 200 {
		h.Record(1000)
	}
	span := h.Span()
	r := &results.Record{Paths: []results.Path{{Path: "setnx", Runs: []results.Run{
		{Verdict: results.Valid, Completed: 200, Granted: 200,
			Spans: map[results.SpanName]results.Span{results.SpanAcquire: span}},
		{Verdict: results.Valid},
	}}, resultstest.FailingPath()}}
	text := benchText(t, r)
	if strings.Contains(text, "p99") || !strings.Contains(text, "1000 p50-ns") {
		t.Errorf("200 samples have P50 and no P99:\n%s", text)
	}
	if strings.Count(text, "path=setnx/") != 1 {
		t.Errorf("a run without operations has a line:\n%s", text)
	}
	if !strings.Contains(text, "path=etcd/rate=0\t6000\t0 granted/op") {
		t.Errorf("the failing path has no line of its own:\n%s", text)
	}
}

func TestWriteBench_Benchfmt(t *testing.T) {
	r := resultstest.Reference[results.Record](t, "charge/run.json")
	for i := range r.Paths {
		for j := range r.Paths[i].Runs {
			r.Paths[i].Runs[j].Verdict = results.Valid
		}
	}
	r.Paths[3].Options = map[string]string{"note": "a b/c"}
	r.Paths[3].Runs[0].Verdict = results.Invalid
	reader := benchfmt.NewReader(strings.NewReader(benchText(t, r)), "bench.txt")
	verdicts := map[string]int{}
	for reader.Scan() {
		switch record := reader.Result().(type) {
		case *benchfmt.SyntaxError:
			t.Fatal(record)
		case *benchfmt.Result:
			verdicts[record.GetConfig("verdict")]++
			if _, parts := record.Name.Parts(); len(parts) != 2 {
				t.Fatalf("%s has %d parts", record.Name, len(parts))
			}
		}
	}
	if runs := 2 * r.Count(); verdicts["invalid"] != 2 || verdicts["valid"] != runs-2 {
		t.Errorf("%v of %d", verdicts, runs)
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
	header := ""
	for _, line := range strings.Split(string(out), "\n") {
		if strings.Contains(line, "│") {
			header = line
			break
		}
	}
	if !strings.Contains(string(out), "p99-sec") || !strings.Contains(header, "setnx-wait@replica=1ms") {
		t.Errorf("unexpected benchstat output:\n%s", out)
	}
	if first := strings.Fields(strings.Trim(header, " │"))[0]; first != "setnx" {
		t.Errorf("benchstat compares with %s, want setnx", first)
	}
}
