package runstore

import (
	"bufio"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
)

// benchPackage is the package whose Go benchmarks have the same names as those that writeBench writes. Naming it
// in the output lets benchstat compare a run of lockcost with one of go test.
const benchPackage = "lockcost/bench"

// writeBench writes the record in the Go benchmark format
// (https://go.dev/design/14313-benchmark-format). Each run of a path that counts in
// the summary has up to two lines:
//
// BenchmarkAcquire has the acquire latency, if the path takes a lock.
// BenchmarkCharge has the whole job, if orders were charged.
//
// An iteration is a completed operation. A run without any has no line, and
// percentiles with too few samples are omitted. Unusual settings are configuration
// lines, so that benchstat does not mix different ones. The baseline comes first,
// because benchstat compares with the first one. The controls come last.
//
// We do not use benchfmt's writer, because it writes 1 ms as 1e+06 ns.
func writeBench(w io.Writer, r *latency.Record) error {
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
	for _, control := range []bool{false, true} {
		for _, p := range r.Paths {
			for _, span := range latency.Metrics {
				if p.Control == control && p.Measures(span) {
					writeRounds(out, p, span)
				}
			}
		}
	}
	return out.Flush()
}

func writeRounds(w io.Writer, p latency.Path, span latency.SpanName) {
	var flags strings.Builder
	for _, unit := range BenchFlags(p, span) {
		flags.WriteString("\t1 " + unit)
	}
	for _, run := range p.Usable() {
		if run.Completed > 0 {
			fmt.Fprintln(w, benchLine(span, p, run)+flags.String())
		}
	}
}

// BenchFlags returns the units of the metrics that warn of a summarized path's benchmark result. Unlike configuration
// lines, metrics do not keep benchstat from comparing it with other results.
func BenchFlags(p latency.Path, span latency.SpanName) (units []string) {
	if p.Disturbed() {
		units = append(units, "DISTURBED")
	}
	switch problem := analysis.ProblemOf(p, span); {
	case problem.IsResult():
		units = append(units, "OVERLOADED")
	case problem != nil && problem.Kind != analysis.TooFewSamples: // the percentile that needs more is omitted
		units = append(units, "INCONCLUSIVE")
	}
	return units
}

func benchLine(span latency.SpanName, p latency.Path, run latency.Run) string {
	name := "Charge"
	if span == latency.SpanAcquire {
		name = "Acquire"
		if run.Contention != nil {
			span = latency.SpanKeyWait
		}
	}
	line := fmt.Sprintf("Benchmark%s/%s\t%d", name, BenchName(p), run.Completed)
	add := func(span latency.SpanName, at results.Percentile, unit string) {
		if ns, ok := run.Spans[span].At(at); ok {
			line += fmt.Sprintf("\t%d %s", ns, unit)
		}
	}
	add(span, results.P50, "p50-ns")
	add(span, results.P99, "p99-ns")
	add(span, results.P999, "p99.9-ns")
	add(latency.SpanLag, results.P99, "lag-p99-ns")
	failed, offered := run.Failures(span)
	return line + fmt.Sprintf("\t%s failed/op", formatFloat(float64(failed)/float64(max(offered, 1))))
}

func formatFloat(x float64) string { return strconv.FormatFloat(x, 'f', -1, 64) }

// BenchName returns the name of a path's sub-benchmark in benchstat's form, such as
// path=setnx/rate=1000/replica-rtt=1ms. It leaves out the RTTs that are 0.
func BenchName(p latency.Path) string {
	path := strings.NewReplacer(" ", "_", "\t", "_", "\n", "_", "/", "_").Replace(p.Name())
	name := "path=" + path + "/rate=" + formatFloat(p.RatePerS)
	for _, hop := range results.Hops {
		if rtt := p.RTT(hop); rtt > 0 {
			name += fmt.Sprintf("/%s=%v", hop, rtt)
		}
	}
	if p.LedgerSync {
		name += "/ledger-sync=true"
	}
	return name
}
