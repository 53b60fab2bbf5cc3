package latencytext

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"lockcost/plots/text"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

// degrade gives r everything that the details warn about.
func degrade(t *testing.T, r *latency.Record) *latency.Record {
	t.Helper()
	r.Interrupted = true
	r.Entries = append(r.Entries, resultstest.FailingEntry())
	r.Plan.NotRun = []string{"waitaof: this Redis has no WAITAOF"}
	bad := &r.Entries[2].Rounds[1]
	bad.Verdict, bad.Reasons = latency.Invalid, []latency.Reason{latency.ReasonDriverStalls}
	bad.Driver.Excluded, bad.Warnings = 300, []string{"drift: it went up"}
	if err := analysis.Summarize(r.Entries); err != nil {
		t.Fatal(err)
	}
	return r
}

// The references change with every measurement, so the golden files are made from synthetic
// records.
func TestWrite_ReferenceWidth(t *testing.T) {
	run := func() *latency.Record { return resultstest.Reference[latency.Record](t, "charge/run.json") }
	sweep := resultstest.Sweep()
	if err := analysis.SummarizeRecord(sweep); err != nil {
		t.Fatal(err)
	}
	for name, write := range map[string]func(io.Writer) error{
		"summary": func(w io.Writer) error { return WriteSummary(w, run()) },
		"run":     func(w io.Writer) error { return WriteDetails(w, degrade(t, run())) },
		"sweep":   func(w io.Writer) error { return WriteSweep(w, sweep, true) },
		"nothing": func(w io.Writer) error { return WriteDetails(w, &latency.Record{}) },
	} {
		var out strings.Builder
		if err := write(&out); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > text.Width || strings.HasSuffix(line, " \n") {
				t.Errorf("%s: got %d columns, want at most %d and no trailing space: %q", name, n, text.Width, line)
			}
		}
	}
}

func TestWriteDetails_Golden(t *testing.T) {
	r := fourPaths()
	r.Plan.Arrivals, r.Plan.DurationNS = "constant", 5e8
	eachPath(r, func(e *latency.Entry) {
		e.Network.LedgerRTTNS = 1e6
		e.Durability = &latency.Durability{Ledger: "not synced"}
	})
	var out strings.Builder
	if err := WriteDetails(&out, degrade(t, r)); err != nil {
		t.Fatal(err)
	}
	resultstest.Golden(t, "details.txt", out.String())
}

func TestWriteSweep_Golden(t *testing.T) {
	sweep := resultstest.Sweep()
	if err := analysis.SummarizeRecord(sweep); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := WriteSweep(&out, sweep, true); err != nil {
		t.Fatal(err)
	}
	resultstest.Golden(t, "sweep.txt", out.String())
}

func TestWriteSweep_HealthyIsShort(t *testing.T) {
	var out strings.Builder
	if err := WriteSweep(&out, resultstest.Reference[latency.Record](t, "capacity/run.json"), false); err != nil {
		t.Fatal(err)
	}
	if parts := strings.Split(out.String(), "\n\n"); len(parts) != 3 || strings.Count(parts[2], "\n") > 8 {
		t.Errorf("got\n%swant the conditions, one table, and at most eight lines", &out)
	}
}

func TestSweep_LagLimitIsTheSafeEnd(t *testing.T) {
	s, c := Sweep{Record: resultstest.Sweep()}, latency.Capacity{}
	for i, outcome := range []latency.SLOOutcome{"met", "met", "inconclusive", "inconclusive", "missed"} {
		c.Lag = append(c.Lag, latency.Step{
			SLOCheck: latency.SLOCheck{Outcome: outcome}, ReplicaRTTNS: []int64{1e6, 4e6, 5e6, 6.3e6, 13e6}[i],
		})
	}
	if got, want := s.LagLimit(c), "up to a replica lag of 4 ms, and misses it at 13 ms."; !strings.HasSuffix(got, want) {
		t.Errorf("got %q, want it to end with %q", got, want)
	}
}

func TestLimit(t *testing.T) {
	met := latency.Step{SLOCheck: latency.SLOCheck{RatePerS: 500, Outcome: latency.SLOMet}}
	var open latency.Step
	full := latency.Step{Bottleneck: latency.BottleneckLockCPU}
	stalled := latency.Step{Bottleneck: latency.BottleneckServerStalls, Passing: true}
	for want, l := range map[string]latency.Ladder{
		"500/s": {met, full}, "≥500/s": {met, open, open, full}, "unknown": {met, stalled},
	} {
		if got := Limit(l); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
