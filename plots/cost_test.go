package plots

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockcost/plots/internal/chart"
	"lockcost/plots/latencytext"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

// edited returns the reference run after a change.
func edited(t *testing.T, change func(*latency.Record)) *latency.Record {
	t.Helper()
	r := resultstest.Reference[latency.Record](t, "charge/run.json")
	change(r)
	if err := analysis.Summarize(r.Entries); err != nil {
		t.Fatal(err)
	}
	return r
}

// eachRound returns a change to every run of the paths whose names begin with a prefix.
func eachRound(prefix string, change func(*latency.Round)) func(*latency.Record) {
	return func(r *latency.Record) {
		for _, e := range r.Entries {
			for i := range e.Rounds {
				if strings.HasPrefix(e.Path, prefix) {
					change(&e.Rounds[i])
				}
			}
		}
	}
}

func disturb(round *latency.Round) {
	round.Disturbance, round.StealRatio, round.DisturbedRatio = latency.Steal, 0.2, 1
}

// timeOut lets every WAIT time out, so that no lock is granted.
func timeOut(round *latency.Round) { *round = resultstest.WithWaitTimeouts(400, round.Number) }

func saturate(round *latency.Round) {
	slow := resultstest.Round(round.Number, slices.Repeat([]int64{300e6, 400e6, 900e6}, 150)...)
	round.Spans, round.Noise = slow.Spans, slow.Noise
	round.Verdict, round.AcquireVerdict = latency.Saturated, latency.Saturated
	round.Reasons = []latency.Reason{latency.ReasonPoolTooSmall}
	round.AcquireReasons = round.Reasons
}

func manyNames(r *latency.Record) {
	for _, e := range r.Entries {
		if name := e.Path; !e.Control && name != "setnx" {
			for i := range 2 {
				e.Path = fmt.Sprintf("%s-of-the-payment-service-v%d", name, i+1)
				e.Options = map[string]string{"pool": "128", "round-trips": "2"}
				r.Entries = append(r.Entries, e)
			}
		}
	}
}

func TestCost_TitleAndPanels(t *testing.T) {
	keep := func(is func(latency.Entry) bool) func(*latency.Record) {
		return func(r *latency.Record) {
			r.Entries = slices.DeleteFunc(r.Entries, func(e latency.Entry) bool { return !is(e) })
		}
	}
	costOfWait := func(r *latency.Record) string {
		wait := latency.Tables(r.Entries)[0].Acquire.Find("setnx-then-wait")
		return brief(latencytext.QuoteCost(wait.Cost[latency.SpanAcquire][results.P99]))
	}
	p99 := costOfWait(edited(t, func(*latency.Record) {}))
	// A path that fails changes which samples count for all paths, and so the cost of the others.
	fail := eachRound("setnx-wait", timeOut)
	besideFailing := costOfWait(edited(t, fail))
	for name, c := range map[string]struct {
		change        func(*latency.Record)
		title         string
		panels, worst int
	}{
		"quiet":     {func(*latency.Record) {}, "1,000 acquires/s and 1 ms RTT, SETNX then WAIT 1 100 adds " + p99, 3, 0},
		"disturbed": {eachRound("", disturb), "on a busy machine, SETNX then WAIT 1 100 adds ", 3, 0},
		"saturated": {eachRound("setnx-then", saturate), "then WAIT 1 100 is overloaded; SETNX + WAIT 1 100 in a", 3, 7},
		"baseline":  {eachRound("setnx", saturate), "3 paths are overloaded", 2, 15},
		"failing":   {fail, "in a pipeline is failing; SETNX then WAIT 1 100 adds " + besideFailing, 3, 7},
		"many":      {manyNames, "the costliest of 13 alternatives adds " + p99, 3, 0},
		"one-path":  {keep(func(e latency.Entry) bool { return e.Path == "setnx" }), "P99 of plain SETNX is", 2, 0},
		"control":   {keep(func(e latency.Entry) bool { return e.Control }), "P99 of ping is", 2, 0},
		"no-ledger": {keep(func(e latency.Entry) bool { return e.Effect == latency.EffectNone }), "adds " + p99, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			slide := (&runPlotter{record: edited(t, c.change)}).cost()[0]
			svg, err := slide.SVG()
			if err != nil {
				t.Fatal(err)
			}
			checkTexts(t, name, svg)
			columns, worst := slide.Body.(chart.Rows).Columns, 0
			for _, column := range columns {
				worst += len(slices.DeleteFunc(slices.Concat(column.Cells...), func(b chart.Bar) bool { return !b.Worst }))
			}
			if !strings.Contains(slide.Title, c.title) || len(columns) != c.panels || worst != c.worst {
				t.Errorf("got %q, %d panels and %d worst bars; want %q, %d and %d",
					slide.Title, len(columns), worst, c.title, c.panels, c.worst)
			}
		})
	}
}

func TestCost_UsualFormsInTitleAndCheaperOnesBelow(t *testing.T) {
	slide := (&runPlotter{record: edited(t, func(*latency.Record) {})}).cost()[0]
	want := regexp.MustCompile(`then WAIT 1 100 adds .* to the lock's P99 \([\d.]+ ms after a reconnection\)\. ` +
		`The recommended payment intent adds [\d.]+ ms \+ 1 provider call to the job's P50\n` +
		`With fsync at 250 jobs/s, the fencing token adds .* P50 and the insert before the payment [\d.]+ ms\.\n` +
		`SETNX \+ WAIT 1 100 in a pipeline saves a round trip, but .*\n` +
		`The insert after the payment saves .*, but .* not a second payment\.$`)
	if got := strings.Join(append([]string{slide.Title}, slide.Caption...), "\n"); !want.MatchString(got) {
		t.Errorf("got\n%s\nwant it to match\n%s", got, want)
	}
}

// The acquire alone would make the insert look free.
func TestCost_CaptionWhenTheDiskWasTooSlow(t *testing.T) {
	record := edited(t, func(r *latency.Record) {
		for _, e := range latency.Tables(r.Entries)[0].Synced.Entries {
			for i := range e.Rounds {
				e.Rounds[i].Verdict = latency.Invalid
			}
		}
	})
	want := regexp.MustCompile(`With the SQL, .* to the job's P50 and the insert before the payment`)
	if got := (&runPlotter{record: record}).cost()[0].Caption[0]; !want.MatchString(got) {
		t.Errorf("got %q, want it to match %s", got, want)
	}
}

func TestCost_PanelsHaveTheirOwnRates(t *testing.T) {
	record := edited(t, func(r *latency.Record) {
		for i, e := range r.Entries {
			if e.LedgerSync {
				r.Entries[i].RatePerS = 70
			} else if e.NoAcquire && !e.NoJob {
				r.Entries[i].RatePerS = 300
			}
		}
	})
	var got []string
	for _, column := range (&runPlotter{record: record}).cost()[0].Body.(chart.Rows).Columns {
		got = append(got, column.Detail)
	}
	want := []string{"at 1,000 acquires/s", "at 1,000 acquires/s", "at 300 jobs/s (70/s with fsync)"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestRunFigures_PathWithoutGrants(t *testing.T) {
	for _, f := range runFigures(edited(t, eachRound("setnx-wait", timeOut))) {
		want := "FAILING"
		if f.Slide {
			want = "100 % failed"
		}
		if svg, err := f.SVG(); err != nil || !strings.Contains(string(svg), want) {
			t.Errorf("%s lacks %q (error %v)", f.name, want, err)
		}
	}
}

func TestCost_BothStatesAndTheCallOfTheIntent(t *testing.T) {
	record := edited(t, func(*latency.Record) {})
	rows := (&runPlotter{record: record}).cost()[0].Body.(chart.Rows)
	for i, row := range rows.Rows {
		acquire, job := rows.Columns[1].Cells[i], rows.Columns[2].Cells[i]
		if waits := strings.Contains(row.Name, "WAIT"); waits && (len(acquire) != 2 || acquire[1].Value <= acquire[0].Value) {
			t.Errorf("%s: got %+v, want a second and longer bar after the reconnection", row.Name, acquire)
		}
		for _, bar := range job {
			if strings.Contains(bar.Note, "+ 1 provider call") != strings.Contains(row.Name, "intent") {
				t.Errorf("%s: got the note %q, want the call beside the intent and nothing else", row.Name, bar.Note)
			}
		}
	}
}

// A record from before run/v11 can have a lower rate after the reconnection.
func TestCost_OtherRateAfterTheReconnection(t *testing.T) {
	record := edited(t, func(r *latency.Record) {
		for i, e := range r.Entries {
			if e.ReplicaNagle {
				r.Entries[i].RatePerS = 250
			}
		}
	})
	page := (&runPlotter{record: record}).cost()[0]
	if want := "after a reconnection, at 250 acquires/s"; !strings.Contains(page.Title, want) {
		t.Errorf("got the title %q, want it to say %q", page.Title, want)
	}
	for _, column := range page.Body.(chart.Rows).Columns[:2] {
		if want := "at 1,000 acquires/s (250/s after)"; column.Detail != want {
			t.Errorf("%s: got %q, want %q", column.Title, column.Detail, want)
		}
	}
}

func TestCost_FurtherNetworks(t *testing.T) {
	record := edited(t, func(r *latency.Record) {
		for _, e := range r.Entries {
			if !e.ReplicaNagle && !e.LedgerSync {
				e.Network = results.Network{}
				r.Entries = append(r.Entries, e)
			}
		}
	})
	further := (&runPlotter{record: record}).cost()[1]
	want := regexp.MustCompile(`ledger: the whole job\n(.*\n)+Loopback\n(.*\n)+Loopback: the whole job`)
	if got := strings.Join(outline(further.Body), "\n"); !want.MatchString(got) {
		t.Errorf("got\n%s\nwant it to match %s", got, want)
	}
}
