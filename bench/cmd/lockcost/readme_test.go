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
			answers = append(answers, "yes with one replica, by granting no lock")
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
	return answers[0]
}

// hundredths quotes a cost in hundredths of a millisecond, like the latencies beside it. It rounds a bound up.
func hundredths(c latency.Cost) string {
	if !c.Resolved() {
		return fmt.Sprintf("less than %.2f ms", math.Ceil(float64(c.BoundNS())/1e4)/100)
	}
	return fmt.Sprintf("%.2f ms", float64(c.DiffNS)/1e6)
}

func TestREADME_CostTable(t *testing.T) {
	record := resultstest.Reference[latency.Record](t, "charge/run.json")
	failovers := referenceFailovers(t)
	network := latency.Tables(record.Entries)[0]
	var table string
	for _, e := range network.Acquire.Subjects() {
		synced := network.Synced.Find(e.Name())
		job := fmt.Sprintf("(the job takes %s)", latencytext.QuoteLatency(synced.Summary[latency.SpanJob][results.P50]))
		if synced.Cost != nil {
			job = hundredths(synced.Cost[latency.SpanJob][results.P50])
		}
		acquire := e.Summary[latency.SpanAcquire]
		table += fmt.Sprintf("| %s | %s | %s | %s | %s |\n", readmeName(record.Plan, e.Name()),
			latencytext.QuoteLatency(acquire[results.P50]), latencytext.QuoteLatency(acquire[results.P99]), job,
			stopsSecondCharge(t, safety.RowOf(e.Name(), failovers...)))
	}
	resultstest.Table(t, mainREADME, table)
}

func TestREADME_NumbersBesideTheCostTable(t *testing.T) {
	charge := resultstest.Reference[latency.Record](t, "charge/run.json")
	network := latency.Tables(charge.Entries)[0]
	var leftOut float64
	for _, e := range charge.Entries {
		leftOut = max(leftOut, analysis.LeftOutRatio(e, latency.Metrics...))
	}
	var higherNS int64
	for _, e := range network.Acquire.Subjects() {
		p99 := e.Summary[latency.SpanAcquire][results.P99]
		higherNS = max(higherNS, p99.UnfilteredNS-p99.ValueNS)
	}
	remedies := latency.Tables(resultstest.Reference[latency.Record](t, "remedies/run.json").Entries)[0]
	key := remedies.Synced.Find(recommended).Cost[latency.SpanJob][results.P50]

	checkREADMESays(t,
		fmt.Sprintf("acquire P99 at %.0f/s", network.Acquire.RatePerS),
		fmt.Sprintf("with fsync at %.0f/s", network.Synced.RatePerS),
		fmt.Sprintf("Without fsync, the job ran %.0f times a second", network.Job.RatePerS),
		fmt.Sprintf("Up to %.0f %% of the samples are left out", math.Ceil(100*leftOut)),
		fmt.Sprintf("no P99 in the table is more than %.2f ms higher", math.Ceil(float64(higherNS)/1e4)/100),
		"key added ["+latencytext.Cost(key)+"](results/reference/remedies/summary.csv) to the job's P50 with fsync",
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
	checkREADMESays(t,
		fmt.Sprintf("the P99 is %s, or %s in a pipeline", p99(after, "setnx-then-wait"), p99(after, "setnx-wait")),
		fmt.Sprintf("it is %s before a reconnection, and %s after it", p99(before, shared), p99(after, shared)),
	)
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
