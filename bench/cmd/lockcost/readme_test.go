package main

import (
	"cmp"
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
	case form.Guard == results.GuardMarker, form.Guard == results.GuardUnique:
		return "idempotent " + name
	case path == recommended:
		return "**recommended:** plain SETNX with " + name + ", which can be paid only once"
	}
	return name
}

// stopsSecondCharge says whether a path does so in the failovers of a Redis with one replica, which must all agree, and
// whether it does so if the holder dies or the provider's reply is lost.
func stopsSecondCharge(t *testing.T, row safety.Row) (inFailover, otherwise string) {
	t.Helper()
	var answers []string
	for _, class := range []safety.FaultClass{safety.ClassCrash, safety.ClassIsolation, safety.ClassPlannedFailover} {
		switch cell := row.Cells[class]; {
		case !cell.Tested:
			t.Fatalf("%s was not tested in %s", row.Path, class)
		case cell.Has(safety.RecordedTwice):
			answers = append(answers, "no")
		case cell.Has(safety.ChargedTwice):
			answers = append(answers, "no: the customer pays twice, and it is recorded once")
		case cell.NoGrants || cell.NoReplica:
			answers = append(answers, "yes, but nobody can lock until a new replica joins")
		default:
			answers = append(answers, "yes")
		}
	}
	if len(slices.Compact(slices.Clone(answers))) > 1 {
		t.Fatalf("%s: got %q, want one answer for all failovers", row.Path, answers)
	}
	switch {
	case row.Harmless(safety.ChargedTwice, safety.RecordedTwice):
		return "**yes**", "**yes**"
	case !row.Cells[safety.ClassHolderDies].Has(safety.ChargedTwice),
		!row.Cells[safety.ClassReplyLost].Has(safety.ChargedTwice):
		t.Fatalf("%s: got %+v, want a second charge if the holder dies and if the reply is lost", row.Path, row)
	}
	return answers[0], "no"
}

// hundredths quotes a cost in hundredths of a millisecond, like the latencies beside it. It rounds a bound up.
func hundredths(c latency.Cost) string {
	if !c.Resolved() {
		return fmt.Sprintf("less than %.2f ms", math.Ceil(float64(c.BoundNS())/1e4)/100)
	}
	quote := latencytext.QuoteCost(c)
	quote.Value = fmt.Sprintf("%.2f", float64(c.DiffNS)/1e6)
	return quote.String()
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

// extraWork says in words what a job does beyond that of the plain lock.
func extraWork(job, plain *latency.Entry) string {
	roundTrips, commits, calls := workOf(job)
	plainRoundTrips, plainCommits, plainCalls := workOf(plain)
	var parts []string
	for i, n := range []int{roundTrips - plainRoundTrips, commits - plainCommits, calls - plainCalls} {
		if n != 0 {
			parts = append(parts, units.Count(n, []string{"round trip", "commit", "provider call"}[i]))
		}
	}
	if results.FormOf(job.Name(), false).Guard == results.GuardMarker {
		parts = append(parts, "a connection held while paying")
	}
	if job.Name() == recommended { // see TestREADME_Recommendation
		return strings.Join(parts, ", ") + "; none if the intent is created with the order"
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// costRow returns a path's row of README's first table.
func costRow(t *testing.T, plan latency.Plan, network latency.Table, path string) string {
	t.Helper()
	acquire := func(c latency.Comparison, at results.Percentile) string {
		if c.Find(path) == nil {
			return "does not apply"
		}
		return latencytext.QuoteLatency(c.Find(path).Summary[latency.SpanAcquire][at]).String()
	}
	job := network.Job.Find(path)
	added := func(at results.Percentile) string {
		if job.Cost == nil {
			return "baseline: " + latencytext.QuoteLatency(job.Summary[latency.SpanJob][at]).String()
		}
		return text.JoinNonEmpty(" ", hundredths(job.Cost[latency.SpanJob][at]), latencytext.UntimedCalls(plan, path))
	}
	inFailover, otherwise := stopsSecondCharge(t, safety.RowOf(path, referenceFailovers(t)...))
	return "| " + strings.Join([]string{
		readmeName(plan, path), acquire(network.Acquire, results.P50), acquire(network.Acquire, results.P99),
		acquire(network.Reconnected, results.P99), added(results.P50), added(results.P99),
		extraWork(job, network.Job.Find("setnx")), inFailover, otherwise,
	}, " | ") + " |\n"
}

func TestREADME_CostTable(t *testing.T) {
	charge := resultstest.Reference[latency.Record](t, "charge/run.json")
	network := latency.Tables(charge.Entries)[0]
	for _, c := range []latency.Comparison{network.Acquire, network.Reconnected, network.Job} {
		if c.RatePerS != 1000 {
			t.Fatalf("got a comparison at %v a second, want the caption's 1000", c.RatePerS)
		}
	}
	var table string
	for _, path := range workloads.Remedies(0) {
		table += costRow(t, charge.Plan, network, path)
	}
	resultstest.Table(t, mainREADME, table)
}

func TestLabels_SayWhatTheReferencesShow(t *testing.T) {
	records := referenceFailovers(t)
	for _, path := range workloads.Remedies(0) {
		got, _, _ := strings.Cut(text.LabelOf(path, results.FormOf(path, false), "WAIT").Stops, ",")
		inFailover, otherwise := stopsSecondCharge(t, safety.RowOf(path, records...))
		want := strings.Trim(otherwise, "*")
		if strings.HasPrefix(inFailover, "yes") && want == "no" {
			want = text.StopsPartly
		}
		if got != want {
			t.Errorf("%s: the figure says %q, and the references %q", path, got, want)
		}
	}
}

func TestREADME_LeftOutSamples(t *testing.T) {
	var leftOut float64
	var higherNS int64
	for _, e := range resultstest.Reference[latency.Record](t, "charge/run.json").Entries {
		if e.Control {
			continue
		}
		leftOut = max(leftOut, analysis.LeftOutRatio(e, latency.Metrics...))
		if p99 := e.Summary[latency.SpanAcquire][results.P99]; e.Measures(latency.SpanAcquire) {
			higherNS = max(higherNS, p99.UnfilteredNS-p99.ValueNS)
		}
	}
	checkREADMESays(t, fmt.Sprintf(
		"omit up to %s of samples, which other processes disturbed; including them adds at most %.2f ms",
		units.Percent(leftOut), math.Ceil(float64(higherNS)/1e4)/100))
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

func TestREADME_SharedConnections(t *testing.T) {
	p99 := func(reference string) int64 {
		acquire := latency.Tables(resultstest.Reference[latency.Record](t, reference+"/run.json").Entries)[0].Acquire
		shared := acquire.Find("setnx-then-wait:pool=shared")
		return shared.Summary[latency.SpanAcquire][results.P99].ValueNS
	}
	checkREADMESays(t, fmt.Sprintf("its P99 was %s ms, and in the order of %.0f ms after", units.Millis(p99("shared"), 2),
		math.Pow(10, math.Round(math.Log10(float64(p99("reconnected"))/1e6)))))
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
