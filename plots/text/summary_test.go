package text

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/resultstest"
	"lockcost/results/store"
)

// fourPaths returns a record in which idempotent's cost is not resolved.
func fourPaths() *results.Record {
	return &results.Record{
		Plan: results.Plan{RatePerS: 1000, Effect: results.EffectCharge, Rounds: 6},
		Paths: []results.Path{
			resultstest.Path("setnx", 100, 110, 120, 100, 110, 120),
			resultstest.Path("setnx-wait", 165, 176, 184, 165, 176, 184),
			resultstest.Path("fencing", 280, 295, 300, 275, 290, 305),
			resultstest.Path("idempotent", 90, 250, 110, 240, 100, 260),
		},
	}
}

func eachPath(r *results.Record, edit func(*results.Path)) {
	for i := range r.Paths {
		edit(&r.Paths[i])
	}
}

func TestSummary_Golden(t *testing.T) {
	for name, edit := range map[string]func(*results.Record){
		"unresolved": func(r *results.Record) {
			r.Paths[0].Durability = &results.Durability{Ledger: "not synced"}
		},
		"steal": func(r *results.Record) { r.Paths[0].Runs[3].StealRatio = 0.48 },
		"wrong-data": func(r *results.Record) {
			r.Paths[0].Runs[0].Errors = map[string]int64{"lost": 300}
			r.Anomalies = []results.Anomaly{
				{Kind: results.LostLock, Count: 300, Paths: []string{"setnx"}},
				{Kind: results.DuplicateCharge, Count: 4, Paths: []string{"setnx"}},
				{Kind: results.DuplicateCharge, Count: 5, Paths: []string{"setnx"}},
			}
		},
		"synced": func(r *results.Record) {
			synced := fourPaths()
			eachPath(synced, func(p *results.Path) { p.LedgerSync, p.RatePerS = true, 250 })
			r.Plan.LedgerSync = true
			r.Paths = append(r.Paths, synced.Paths...)
		},
		"two-rounds": func(r *results.Record) { eachPath(r, func(p *results.Path) { p.Runs = p.Runs[:2] }) },
		"no-ledger": func(r *results.Record) {
			r.Plan.Effect = results.EffectNone
			eachPath(r, func(p *results.Path) { p.Effect = results.EffectNone })
		},
		"lower-rate": func(r *results.Record) {
			jobs := fourPaths()
			eachPath(r, func(p *results.Path) { p.Effect = results.EffectNone })
			eachPath(jobs, func(p *results.Path) { p.RatePerS, p.JobOnly, p.NeedsHeadroom = 500, true, true })
			r.Paths = append(r.Paths, jobs.Paths...)
		},
		"client": func(r *results.Record) {
			r.Paths[1].Path = "redisson"
			r.Paths[1].Options = map[string]string{"lease": "fixed", "lock": "fenced"}
			for _, run := range r.Paths[1].Runs {
				run.Spans[results.SpanClientCall] = run.Spans[results.SpanAcquire]
			}
		},
		"disturbed": func(r *results.Record) {
			remote := fourPaths()
			eachPath(remote, func(p *results.Path) {
				p.Network = results.Network{ReplicaRTTNS: 1e6, LedgerRTTNS: 1e6}
				p.Runs[0].Errors = map[string]int64{"redis-oom": 375}
				p.Runs[1].Driver.Excluded = 90
				p.Runs[2] = resultstest.Run(2, slices.Repeat([]int64{300e6}, 500)...)
				ledger := resultstest.Run(2, append(slices.Repeat([]int64{300e6}, 499), 1e9)...)
				p.Runs[2].Spans[results.SpanJob] = ledger.Spans[results.SpanJob]
			})
			r.Paths = append(r.Paths, remote.Paths...)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := fourPaths()
			edit(r)
			var summary, table strings.Builder
			err := errors.Join(analysis.Summarize(r.Paths), WriteSummary(&summary, r), store.WriteCSV(&table, r))
			if err != nil {
				t.Fatal(err)
			}
			checkFitsScreen(t, summary.String(), 30)
			resultstest.Golden(t, name+".txt", summary.String())
			if name == "synced" {
				resultstest.Golden(t, name+".csv", table.String())
			}
		})
	}
}

func TestSummary_CalmRunHasSixLines(t *testing.T) {
	r := fourPaths()
	ping := resultstest.Path("ping", 90, 90, 90, 90, 90, 90)
	ping.Control = true
	r.Paths = slices.Insert(r.Paths, 0, ping)
	for i, p := range r.Paths {
		waits, commits := []float64{0, 0, 1, 0, 0}[i], []float64{1, 1, 1, 2, 1}[i]
		r.Paths[i].Durability = &results.Durability{Ledger: "not synced"}
		r.Paths[i].Solo = &results.Run{Verdict: results.Valid, Work: results.Work{
			RedisRoundTrips: new(2.0), ReplicaRoundTrips: &waits, LedgerRoundTrips: new(5.0), Commits: &commits,
		}}
		for j := range p.Runs {
			p.Runs[j].Interleaved, p.Runs[j].Driver.Excluded = 5, 2
		}
	}
	var summary strings.Builder
	if err := errors.Join(analysis.Summarize(r.Paths), WriteSummary(&summary, r)); err != nil {
		t.Fatal(err)
	}
	parts := strings.Split(strings.TrimSpace(summary.String()), "\n\n") // headline, table, notes
	if lines := strings.Count(parts[0]+parts[2], "\n") + 2; lines > 6 {
		t.Errorf("got %d lines besides the table, want at most 6:\n%s", lines, &summary)
	}
	resultstest.Golden(t, "calm.txt", summary.String())
}

func checkFitsScreen(t *testing.T, text string, lines int) {
	t.Helper()
	for i, line := range strings.Split(strings.TrimSpace(text), "\n") {
		if i >= lines || utf8.RuneCountInString(line) > 100 {
			t.Fatalf("line %d is outside %d lines of 100 columns:\n%s", i+1, lines, text)
		}
	}
}
