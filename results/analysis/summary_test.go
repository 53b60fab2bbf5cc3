package analysis

import (
	"encoding/json"
	"reflect"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestCostIsPairedByBlock(t *testing.T) {
	fencing := runsOf(results.SpanAcquire, 120, 240, 360, 480, 600, 720)
	fencing[0], fencing[5] = fencing[5], fencing[0] // order is not what pairs them
	r := results.Record{Paths: []results.Path{
		{Path: "setnx", Options: map[string]string{"x": "1"}, Runs: runsOf(results.SpanAcquire, 1, 1, 1, 1, 1, 1)},
		{Path: "setnx", Runs: runsOf(results.SpanAcquire, 100, 200, 300, 400, 500, 600)},
		{Path: "fencing", Runs: fencing},
		{Path: "ping", Floor: true, Runs: runsOf(results.SpanAcquire, 50, 50, 50, 50, 50, 50)},
	}}
	Summarize(&r)
	c := r.Paths[2].Cost[results.SpanAcquire][results.P99]
	if c.N != 6 || !about(c.Ratio, 1.2) || !about(*c.RatioLow, 1.2) || !about(*c.RatioHigh, 1.2) {
		t.Errorf("%+v: every block has a ratio of 1.2", c)
	}
	if c.DeltaNS != 70 || *c.DeltaLowNS != 20 || *c.DeltaHighNS != 120 || !about(c.Confidence, 1-2.0/64) {
		t.Errorf("%+v: the differences are 20 to 120, their median 70", c)
	}
	if r.Paths[1].Cost != nil || r.Paths[3].Cost != nil {
		t.Error("setnx and the floors have no cost")
	}
	if l := r.Paths[1].Summary[results.SpanAcquire][results.P50]; l.MedianNS != 350 || *l.LowNS != 100 || *l.HighNS != 600 || l.N != 6 {
		t.Errorf("%+v", l)
	}
}

func TestInvalidRunsDoNotEnter(t *testing.T) {
	r := results.Record{Paths: []results.Path{
		{Path: "setnx", Runs: runsOf(results.SpanAcquire, 100, 100, 100, 100, 100, 100)},
		{Path: "fencing", Runs: runsOf(results.SpanAcquire, 110, 110, 110, 110, 110, 9_000_000)},
		{Path: "combined", Runs: runsOf(results.SpanAcquire, 1, 2)},
	}}
	r.Paths[1].Runs[5].Verdict = results.Invalid
	r.Paths[2].Runs[0].Verdict, r.Paths[2].Runs[1].Verdict = results.Invalid, results.Invalid
	Summarize(&r)
	l, c := r.Paths[1].Summary[results.SpanAcquire][results.P99], r.Paths[1].Cost[results.SpanAcquire][results.P99]
	if l.N != 5 || l.MedianNS != 110 || *l.HighNS != 110 || !about(l.Confidence, 1-2.0/32) {
		t.Errorf("%+v: 5 runs count, and their range is the interval", l)
	}
	if c.N != 5 || c.DeltaNS != 10 || *c.DeltaHighNS != 10 {
		t.Errorf("%+v: 5 blocks count", c)
	}
	if len(r.Paths[2].Summary) != 0 || r.Paths[2].Cost != nil {
		t.Error("numbers of invalid runs alone were summed up")
	}
}

// An operation that was given up on took at least that long. Where it makes up a
// percentile in most runs, the percentile is a lower bound, and so is its cost.
func TestPercentilesMadeUpOfTimeoutsAreLowerBounds(t *testing.T) {
	r := results.Record{Paths: []results.Path{
		{Path: "setnx", Runs: runsOf(results.SpanAcquire, 100, 100)},
		{Path: "fencing", Runs: runsOf(results.SpanAcquire, 110, 110)},
	}}
	for i := range r.Paths[1].Runs {
		span, most := r.Paths[1].Runs[i].Spans[results.SpanAcquire], int64(1e9)
		span.P999NS, span.TimedOutNS = &most, most
		r.Paths[1].Runs[i].Spans[results.SpanAcquire] = span
	}
	Summarize(&r)
	for p, want := range map[results.Percentile]bool{results.P99: false, results.P999: true} {
		if got := r.Paths[1].Summary[results.SpanAcquire][p].LowerBound; got != want {
			t.Errorf("%s is a lower bound: %v, want %v", p, got, want)
		}
		if got := r.Paths[1].Cost[results.SpanAcquire][p].Bound; (got == results.BoundLower) != want {
			t.Errorf("the cost at %s is a bound of kind %q", p, got)
		}
	}
}

// A ledger that falls behind makes the whole job longer and longer. The lock was
// there long before.
func TestLockIsExactWhereOnlyTheLedgerFellBehind(t *testing.T) {
	run := results.Run{Verdict: results.Saturated, Offered: 1000, Spans: map[results.SpanName]results.Span{results.SpanAcquire: resultstest.SpanOf(100), results.SpanJob: resultstest.SpanOf(900)}}
	if _, _, atLeast, ok := Within(run, results.SpanAcquire, results.P50); atLeast || !ok {
		t.Error("the acquire is called a lower bound")
	}
	if _, _, atLeast, _ := Within(run, results.SpanJob, results.P50); !atLeast {
		t.Error("the whole job is not called a lower bound")
	}
	run.Instrument.Queued = 500 // for a worker, and so for the lock
	if _, _, atLeast, _ := Within(run, results.SpanAcquire, results.P50); !atLeast {
		t.Error("the acquire of operations that queued is not called a lower bound")
	}
}

// If the driver stood still, the intervals of levels and costs get wider.
func TestWhatTheDriverDidNotSeeWidensIntervals(t *testing.T) {
	r := results.Record{Paths: []results.Path{
		{Path: "setnx", Runs: runsOf(results.SpanAcquire, 100, 100, 100, 100, 100, 100)},
		{Path: "fencing", Runs: runsOf(results.SpanAcquire, 150, 150, 150, 150, 150, 150)},
	}}
	for i := range r.Paths[1].Runs {
		span := r.Paths[1].Runs[i].Spans[results.SpanAcquire]
		span.ShortestNS = map[results.Percentile]int64{results.P99: 90}
		r.Paths[1].Runs[i].Spans[results.SpanAcquire] = span
	}
	Summarize(&r)
	if l := r.Paths[1].Summary[results.SpanAcquire][results.P99]; *l.LowNS != 90 || *l.HighNS != 150 {
		t.Errorf("P99 is from %d to %d, want 90 to 150", *l.LowNS, *l.HighNS)
	}
	if c := r.Paths[1].Cost[results.SpanAcquire][results.P99]; *c.DeltaLowNS != -10 || *c.DeltaHighNS != 50 || c.Shown() {
		t.Errorf("the cost at P99 is from %d to %d, want -10 to 50", *c.DeltaLowNS, *c.DeltaHighNS)
	}
	if c := r.Paths[1].Cost[results.SpanAcquire][results.P50]; c.DeltaNS != 50 || !c.Shown() {
		t.Errorf("the cost at P50 is %d, want 50 and shown", c.DeltaNS)
	}
}

func TestRunsCutShortCountOnlyForWantOfOthers(t *testing.T) {
	p := results.Path{Path: "setnx", Runs: runsOf(results.SpanAcquire, 100, 200)}
	p.Runs[1].Interrupted = true
	if got := p.Usable(); len(got) != 1 || got[0].Interrupted {
		t.Errorf("%d runs count, want the whole one", len(got))
	}
	p.Runs = p.Runs[1:]
	if got := p.Usable(); len(got) != 1 {
		t.Errorf("%d runs count, want the only one there is", len(got))
	}
}

func TestSummarizeTwice(t *testing.T) {
	r := resultstest.Reference[results.Record](t, "charge/run.json")
	Summarize(r)
	before, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	Summarize(r)
	after, _ := json.Marshal(r)
	if !reflect.DeepEqual(before, after) {
		t.Error("summing up again changed the record")
	}
}

func TestFailingPath(t *testing.T) {
	r := resultstest.Reference[results.Record](t, "charge/run.json")
	r.Paths = append(r.Paths, resultstest.FailingPath())
	r.Paths[1].Runs[0].Spans[results.SpanAcquire] = resultstest.SpanOf(0) // and a baseline of 0 in one block
	Summarize(r)
	if _, err := json.Marshal(r); err != nil { // NaN and infinity do not encode
		t.Fatal(err)
	}
	last := r.Paths[len(r.Paths)-1]
	if last.Cost != nil || last.Summary[results.SpanFailed][results.P50].MedianNS != 90_000 {
		t.Errorf("%+v", last)
	}
	if got, all := r.Paths[4].Cost[results.SpanAcquire][results.P50].N, len(r.Paths[4].Runs); got != all-1 {
		t.Errorf("%d blocks, want the %d with something to divide by", got, all-1)
	}
}
