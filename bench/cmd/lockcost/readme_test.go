package main

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/latencytext"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
	"lockcost/results/safety"
	"lockcost/results/units"
	"lockcost/workloads"
)

const mainREADME = "../../../README.md"

// readmeName returns what README's first table calls a path.
func readmeName(plan latency.Plan, path string) string {
	form := plan.Form(path)
	name := text.LabelOf(path, form, plan.Wait()).Name
	switch {
	case form.Wait != results.NoWait:
		return name + ", on a pool"
	case form.Guard == results.GuardMarker, form.Guard == results.GuardUnique:
		return "idempotent " + name
	case path == recommended:
		return "**recommended:** plain SETNX with " + name
	}
	return name
}

// stopsSecondCharge says what a path does in the failovers of a Redis with one replica, which must all agree.
func stopsSecondCharge(t *testing.T, row safety.Row) string {
	t.Helper()
	var answers []string
	for _, class := range []safety.FaultClass{safety.ClassCrash, safety.ClassIsolation, safety.ClassPlannedFailover} {
		switch cell := row.Cells[class]; {
		case !cell.Tested:
			t.Fatalf("%s was not tested in %s", row.Path, class)
		case cell.Has(safety.RecordedTwice):
			answers = append(answers, "no")
		case cell.Has(safety.ChargedTwice):
			answers = append(answers, "no, it stops only a second record in the database")
		case cell.NoGrants || cell.NoReplica:
			answers = append(answers, "yes with one replica, but nobody gets a lock once that is promoted")
		default:
			answers = append(answers, "yes")
		}
	}
	if len(slices.Compact(slices.Clone(answers))) > 1 {
		t.Fatalf("%s: got %q, want one answer for all failovers", row.Path, answers)
	}
	if answers[0] == "yes" && results.FormOf(row.Path, false).Guard == results.GuardMarker {
		return "yes, while its transaction stays open"
	}
	if row.Harmless(safety.ChargedTwice, safety.RecordedTwice) {
		return "yes, and also if the holder dies or the provider's reply is lost"
	}
	return answers[0]
}

// hundredths quotes a cost in hundredths of a millisecond, like the latencies beside it. It rounds a bound up.
func hundredths(c latency.Cost) string {
	if !c.Resolved() {
		return fmt.Sprintf("less than %.2f ms", math.Ceil(float64(c.BoundNS())/1e4)/100)
	}
	return fmt.Sprintf("%.2f ms", float64(c.DiffNS)/1e6)
}

// workOf returns the round trips, the commits and the calls to the provider of one job.
func workOf(e *latency.Entry) (roundTrips, commits, calls int) {
	sum := func(counts ...*float64) (total int) {
		for _, n := range counts {
			if n != nil {
				total += int(math.Round(*n))
			}
		}
		return total
	}
	w := analysis.WorkOf(*e)
	return sum(w.RedisRoundTrips, w.ReplicaRoundTrips, w.LedgerRoundTrips), sum(w.Commits), sum(w.ProviderCalls)
}

// costRow returns a path's row of README's first table. Its costs are relative to the plain lock of the same run.
func costRow(t *testing.T, record *latency.Record, path string) string {
	t.Helper()
	network := latency.Tables(record.Entries)[0]
	if network.Acquire.RatePerS != 1000 || network.Job.RatePerS != 1000 {
		t.Fatalf("%s: got %v acquires and %v jobs a second, want the caption's 1000",
			path, network.Acquire.RatePerS, network.Job.RatePerS)
	}
	acquire, job := network.Acquire.Find(path).Summary[latency.SpanAcquire], network.Job.Find(path)
	added := fmt.Sprintf("(baseline: %s)", latencytext.QuoteLatency(job.Summary[latency.SpanJob][results.P50]))
	if job.Cost != nil {
		added = hundredths(job.Cost[latency.SpanJob][results.P50])
	}
	roundTrips, commits, calls := workOf(job)
	plainRoundTrips, plainCommits, plainCalls := workOf(network.Job.Find("setnx"))
	return fmt.Sprintf("| %s | %s | %s | %s | %d | %d | %d | %s |\n", readmeName(record.Plan, path),
		latencytext.QuoteLatency(acquire[results.P50]), latencytext.QuoteLatency(acquire[results.P99]), added,
		roundTrips-plainRoundTrips, commits-plainCommits, calls-plainCalls,
		stopsSecondCharge(t, safety.RowOf(path, referenceFailovers(t)...)))
}

func TestREADME_CostTable(t *testing.T) {
	charge := resultstest.Reference[latency.Record](t, "charge/run.json")
	var table string
	for _, path := range workloads.Remedies(0) {
		table += costRow(t, charge, path)
	}
	table += costRow(t, resultstest.Reference[latency.Record](t, "remedies/run.json"), recommended)
	resultstest.Table(t, mainREADME, table)
}

func TestREADME_LeftOutSamples(t *testing.T) {
	var leftOut float64
	var higherNS int64
	for file, paths := range map[string][]string{"charge": workloads.Remedies(0), "remedies": {"setnx", recommended}} {
		network := latency.Tables(resultstest.Reference[latency.Record](t, file+"/run.json").Entries)[0]
		for _, path := range paths {
			acquire, job := network.Acquire.Find(path), network.Job.Find(path)
			leftOut = max(leftOut, analysis.LeftOutRatio(*acquire, latency.Metrics...),
				analysis.LeftOutRatio(*job, latency.Metrics...))
			p99 := acquire.Summary[latency.SpanAcquire][results.P99]
			higherNS = max(higherNS, p99.UnfilteredNS-p99.ValueNS)
		}
	}
	checkREADMESays(t,
		fmt.Sprintf("Up to %.0f %% of the samples are left out", math.Ceil(100*leftOut)),
		fmt.Sprintf("no acquire P99 is more than %.2f ms higher", math.Ceil(float64(higherNS)/1e4)/100),
	)
}

// checkREADMESays requires each of the phrases, wherever README breaks its lines.
func checkREADMESays(t *testing.T, phrases ...string) {
	t.Helper()
	doc := strings.Join(strings.Fields(readDocs(t)[mainREADME]), " ")
	for _, want := range phrases {
		if !strings.Contains(doc, want) {
			t.Errorf("README does not say %q", want)
		}
	}
}

func TestREADME_ReconnectionTable(t *testing.T) {
	var states []latency.Comparison
	for _, file := range []string{"shared/run.json", "reconnected/run.json"} {
		states = append(states, latency.Tables(resultstest.Reference[latency.Record](t, file).Entries)[0].Acquire)
	}
	p99 := func(state int, path string) string {
		return units.Millis(states[state].Find(path).Summary[latency.SpanAcquire][results.P99].ValueNS, 2) + " ms"
	}
	const before, after, shared = 0, 1, "setnx-then-wait:pool=shared"
	var table string
	for _, row := range []struct{ label, path string }{
		{"after the reply, on a pool", "setnx-then-wait"},
		{"in a pipeline, on a pool", "setnx-wait"},
		{"after the reply, on two shared connections", shared},
	} {
		table += fmt.Sprintf("| %s | %s | %s |\n", row.label, p99(before, row.path), p99(after, row.path))
	}
	resultstest.Table(t, mainREADME, table)
}

func TestREADME_ConnectionsOfTheInsert(t *testing.T) {
	record := resultstest.Reference[latency.Record](t, "capacity/run.json")
	pools := map[string]int{}
	for _, c := range record.Capacity {
		pools[c.Name] = c.LedgerPool.Size
	}
	more := (pools["insert-first"] - pools["setnx"]) * record.Plan.Instances
	checkREADMESays(t, fmt.Sprintf("needs %d more database connections there than the plain lock", more))
}
