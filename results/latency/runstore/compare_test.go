package runstore

import (
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockcost/env/envtest"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

// noisyRun returns a run of six rounds whose slowest twentieth takes some times as long as usual. Its latencies are
// drawn and not measured, so that a busy machine can neither fake a regression nor hide one.
func noisyRun(t *testing.T, random *rand.Rand, slowdown float64) *latency.Record {
	t.Helper()
	e := resultstest.Entry("setnx")
	for round := range 6 {
		samples := make([]int64, 1000)
		for i := range samples {
			ns := 200e3 * (1 + random.ExpFloat64())
			if i%20 == 0 {
				ns *= slowdown
			}
			samples[i] = int64(ns)
		}
		e.Rounds = append(e.Rounds, resultstest.Round(round, samples...))
	}
	r := &latency.Record{Entries: []latency.Entry{e}}
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestGuide_ComparisonFlagsARegression(t *testing.T) {
	envtest.Long(t) // it builds benchstat
	const top = "../../.."
	guide, err := os.ReadFile(top + "/bench/README.md")
	command := regexp.MustCompile(`(?m)^(go tool .*benchstat .*) old\.txt new\.txt$`).FindSubmatch(guide)
	if err != nil || command == nil || !strings.Contains(string(guide), "-count 6") {
		t.Fatalf("got %v, want a guide that compares old.txt with new.txt, and asks for -count 6", err)
	}
	random := rand.New(rand.NewPCG(1, 2))
	run := func(slowdown float64) string { return benchText(t, noisyRun(t, random, slowdown)) }
	goTest := func(slowdown float64) (out string) {
		for range 6 {
			e := noisyRun(t, random, slowdown).Entries[0]
			result := testing.BenchmarkResult{N: 6000, Extra: map[string]float64{}}
			for _, m := range BenchMetrics(analysis.Row{Entry: &e}, latency.SpanAcquire) {
				result.Extra[m.Unit] = m.Value
			}
			out += fmt.Sprintf("BenchmarkAcquire/%s-2\t%s\n", BenchName(e, latency.SpanAcquire), result)
		}
		return out
	}
	flagged := regexp.MustCompile(`Acquire/path=setnx.* \+[\d.]+% \(p=\S+ n=6\)`)
	unchanged := regexp.MustCompile(`Acquire/path=setnx.* ~ \(p=\S+ n=6\)`)
	for _, c := range []struct {
		name     string
		output   func(slowdown float64) string
		slowdown float64
	}{{"run", run, 10}, {"run", run, 1}, {"go test", goTest, 10}, {"go test", goTest, 1}} {
		before, after := filepath.Join(t.TempDir(), "old.txt"), filepath.Join(t.TempDir(), "new.txt")
		for _, file := range []struct{ name, content string }{{before, c.output(1)}, {after, c.output(c.slowdown)}} {
			if err := os.WriteFile(file.name, []byte(file.content), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		cmd := exec.CommandContext(t.Context(), "sh", "-c", string(command[1])+` "$0" "$1"`, before, after)
		cmd.Dir = top
		out, err := cmd.CombinedOutput()
		if want := c.slowdown > 1; err != nil || flagged.Match(out) != want || unchanged.Match(out) == want {
			t.Errorf("%s with a tail %v times as slow: got %v and\n%s\nwant a regression: %t",
				c.name, c.slowdown, err, out, want)
		}
	}
}
