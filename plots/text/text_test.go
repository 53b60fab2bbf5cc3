package text

import (
	"io"
	"strings"
	"testing"
	"unicode/utf8"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
)

// degrade gives r everything that the details warn about.
func degrade(t *testing.T, r *results.Record) *results.Record {
	t.Helper()
	r.Interrupted = true
	r.Paths = append(r.Paths, resultstest.FailingPath())
	r.Plan.NotRun = []string{"waitaof: this Redis has no WAITAOF"}
	bad := &r.Paths[2].Runs[1]
	bad.Verdict, bad.Reasons = results.Invalid, []results.Reason{results.ReasonDriverStalls}
	bad.Driver.Excluded, bad.Warnings = 300, []string{"drift: it went up"}
	if err := analysis.Summarize(r.Paths); err != nil {
		t.Fatal(err)
	}
	return r
}

// The references change with every measurement, so the golden files are made from synthetic
// records.
func TestWrite_ReferenceWidth(t *testing.T) {
	run := func() *results.Record { return resultstest.Reference[results.Record](t, "charge/run.json") }
	failovers := resultstest.Reference[results.Failover](t, "failover/matrix/failover.json")
	sweep := resultstest.Sweep()
	if err := analysis.SummarizeRecord(sweep); err != nil {
		t.Fatal(err)
	}
	for name, write := range map[string]func(io.Writer) error{
		"summary":   func(w io.Writer) error { return WriteSummary(w, run()) },
		"run":       func(w io.Writer) error { return WriteDetails(w, degrade(t, run())) },
		"scenarios": func(w io.Writer) error { return WriteFailover(w, failovers, true) },
		"sweep":     func(w io.Writer) error { return WriteSweep(w, sweep, true) },
		"nothing":   func(w io.Writer) error { return WriteDetails(w, &results.Record{}) },
	} {
		var out strings.Builder
		if err := write(&out); err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(out.String()) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > Width || strings.HasSuffix(line, " \n") {
				t.Errorf("%s: got %d columns, want at most %d and no trailing space: %q", name, n, Width, line)
			}
		}
	}
}

func TestWriteDetails_Golden(t *testing.T) {
	r := fourPaths()
	r.Plan.Arrivals, r.Plan.DurationNS = "constant", 5e8
	eachPath(r, func(p *results.Path) {
		p.Network.LedgerRTTNS = 1e6
		p.Durability = &results.Durability{Ledger: "not synced"}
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

func TestWriteFailover_DescribesScenarios(t *testing.T) {
	var out strings.Builder
	failovers := resultstest.Reference[results.Failover](t, "failover/matrix/failover.json")
	if err := WriteFailover(&out, failovers, true); err != nil {
		t.Fatal(err)
	}
	if want := "crash-steady: the primary is killed under load"; !strings.Contains(out.String(), want) {
		t.Errorf("got\n%s\nwant it to contain %q", &out, want)
	}
}

func TestMarkdown_Escaping(t *testing.T) {
	var out strings.Builder
	page := Section{Title: "It is *so*", Rows: [][]string{{"a | <b>", Bold("c_d")}, {Code("e | f"), "`g` [h]"}}}
	if err := Markdown(&out, []Section{page}); err != nil {
		t.Fatal(err)
	}
	want := "# It is \\*so\\*\n\n| a \\| &lt;b> | **c\\_d** |\n|---|---|\n| `e \\| f` | \\`g\\` \\[h] |\n"
	if out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}
