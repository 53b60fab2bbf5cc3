package store

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/analysis"
)

// benchPackage is the package whose Go benchmarks have the same names as those that writeBench writes. Naming it
// in the output lets benchstat compare a run of lockcost with one of go test.
const benchPackage = "lockcost/bench"

// queued is the verdict that replaces "valid" for jobs that queued because this machine was too busy.
const queued results.Verdict = "queued"

// disturbed is the verdict that replaces any other if the machine was disturbed in a round that had to count.
const disturbed results.Verdict = "disturbed"

// writeBench writes the record in the Go benchmark format
// (https://go.dev/design/14313-benchmark-format). Each run of a path that was not
// discarded has up to two lines:
//
// BenchmarkAcquire has the acquire latency, if the path takes a lock.
// BenchmarkCharge has the whole job, if orders were charged.
//
// An iteration is a completed operation. A run without any has no line, and
// percentiles with too few samples are omitted. The verdict and unusual conditions
// are configuration lines, so that benchstat does not mix different ones. The
// baseline comes first, because benchstat compares with the first one. The controls
// come last.
//
// We do not use benchfmt's writer, because it writes 1 ms as 1e+06 ns.
func writeBench(w io.Writer, r *results.Record) error {
	out := bufio.NewWriter(w)
	config := func(key, value string) {
		if value != "" {
			fmt.Fprintf(out, "%s: %s\n", key, value)
		}
	}
	config("goos", r.Environment.OS)
	config("goarch", r.Environment.Arch)
	config("pkg", benchPackage)
	config("cpu", r.Environment.CPU)
	// Write the settings that change what an operation does, each under the name of its flag.
	if r.Plan.Keys > 0 {
		config("keys", fmt.Sprint(r.Plan.Keys))
		config("hot-share", fmt.Sprintf("%.10g%%", 100*r.Plan.HotShare))
	}
	if r.Plan.HoldNS > 0 {
		config("hold", time.Duration(r.Plan.HoldNS).String())
	}
	verdicts := []results.Verdict{results.Valid, disturbed, queued, results.Saturated, results.Failing, results.Invalid}
	for _, verdict := range verdicts {
		if lines := benchLines(r, verdict); len(lines) > 0 {
			config("verdict", string(verdict))
			fmt.Fprintln(out, strings.Join(lines, "\n"))
		}
	}
	return out.Flush()
}

// benchLines returns the lines of all runs with this verdict, those of the controls last.
func benchLines(r *results.Record, verdict results.Verdict) []string {
	var subjects, controls []string
	for _, p := range r.Paths {
		var lines []string
		jobsQueued := analysis.Queued(p) != ""
		for _, run := range p.Runs {
			for _, span := range results.Metrics {
				v, _ := run.VerdictOf(span)
				if run.Disturbance != "" {
					v = disturbed
				} else if v == results.Valid && span == results.SpanJob && jobsQueued {
					v = queued
				}
				if v == verdict && run.Completed > 0 && p.Measures(span) {
					lines = append(lines, benchLine(span, p, run))
				}
			}
		}
		if p.Control {
			controls = append(controls, lines...)
		} else {
			subjects = append(subjects, lines...)
		}
	}
	return append(subjects, controls...)
}

func benchLine(span results.SpanName, p results.Path, run results.Run) string {
	name := "Charge"
	if span == results.SpanAcquire {
		name = "Acquire"
		if run.Contention != nil { // the acquire omits the jobs that gave up
			span = results.SpanKeyWait
		}
	}
	line := fmt.Sprintf("Benchmark%s/path=%s/rate=%s\t%d", name, benchLabel(p), formatFloat(p.RatePerS), run.Completed)
	add := func(span results.SpanName, at results.Percentile, unit string) {
		if ns, ok := run.Spans[span].At(at); ok {
			line += fmt.Sprintf("\t%d %s", ns, unit)
		}
	}
	add(span, results.P50, "p50-ns")
	add(span, results.P99, "p99-ns")
	add(span, results.P999, "p99.9-ns")
	add(results.SpanLag, results.P99, "lag-p99-ns")
	return line + fmt.Sprintf("\t%s granted/op", formatFloat(float64(run.Granted)/float64(run.Completed)))
}

func formatFloat(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// benchLabel returns the path's label for use in a benchmark name. It has no spaces
// and no slashes, because a slash starts the next part of the name.
func benchLabel(p results.Path) string {
	return strings.NewReplacer(" ", "_", "\t", "_", "\n", "_", "/", "_").Replace(p.Label())
}
