package cost

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// testPlanner returns a planner for six rounds of the paths at 1000 jobs a second, on a large machine.
func testPlanner(t *testing.T, paths ...string) planner {
	plan := runPlan(t, paths...)
	plan.Rate, plan.Ledger = 1000, true
	return planner{Plan: plan, ownServers: true, newEntries: func(c latency.Conditions) (entries []latency.Entry) {
		for _, path := range plan.withControl() {
			if c.Effect == latency.EffectCharge || !path.NeedsLedger() {
				entry := toEntry(path)
				entry.Conditions = c
				entries = append(entries, entry)
			}
		}
		return entries
	}}
}

// outcome returns a run whose jobs take 1 ms at the ledger. A letter says what else happens: "D" the machine is
// busy throughout, "q" jobs queue, "Q" both, "d" the disk takes 3 ms, "s" the ledger is saturated, "l" the lock is,
// and "." nothing.
func outcome(number int, letter byte) latency.Round {
	const ms = int64(time.Millisecond)
	round := latency.Round{
		Number:   number,
		Judgment: latency.Judgment{Verdict: latency.Valid, AcquireVerdict: latency.Valid},
	}
	effect := resultstest.SpanOf(ms)
	switch letter {
	case 'q', 'Q':
		effect = resultstest.SpanOf(5 * ms)
		effect.MinNS = ms
	case 'd':
		effect = resultstest.SpanOf(3 * ms)
	case 's':
		round.Verdict = latency.Saturated
	case 'l':
		round.Verdict, round.AcquireVerdict = latency.Saturated, latency.Saturated
	}
	if letter == 'D' || letter == 'Q' {
		round.Noise = latency.Noise{WindowNS: 1e9, CPUs: 2, StealRatio: 0.1, DisturbedRatio: 1}
		round.Disturbance = latency.Steal
	}
	round.Spans = map[latency.SpanName]results.Span{
		latency.SpanEffect: effect, latency.SpanJob: resultstest.SpanOf(6 * ms),
		latency.SpanAcquire: resultstest.SpanOf(2 * ms), latency.SpanAcquireService: resultstest.SpanOf(2 * ms),
	}
	return round
}

// describe names what an entry measures, and at which rate.
func describe(e latency.Entry) string {
	kind := "both"
	switch {
	case e.LedgerSync:
		kind = "synced"
	case e.Effect == latency.EffectNone:
		kind = "acquire"
	case e.JobOnly:
		kind = "job"
	}
	return fmt.Sprintf("%s@%v", kind, e.RatePerS)
}

// play follows a planner to the end of a run. The i-th letters of solos and rounds are the outcomes of the i-th solo
// run and round, and the remaining ones are ".". It returns the rates of the solo rounds, and the rounds.
func play(t *testing.T, p planner, solos, rounds string) (gotSolos, gotRounds []string) {
	letter := func(letters string, i int) byte { return (letters + ".")[min(i, len(letters))] }
	var entries []latency.Entry
	var done soloRounds
	for range 100 {
		before := slices.Clone(entries)
		s := p.next(entries, done)
		if !reflect.DeepEqual(entries, before) {
			t.Fatal("next has changed the record")
		}
		switch entries = s.entries; {
		case s.solo != nil:
			round := outcome(0, letter(solos, len(done)))
			s.solo.Solo = &round
			done, gotSolos = append(done, *s.solo), append(gotSolos, fmt.Sprint(s.solo.RatePerS))
		case s.round != nil:
			for _, e := range s.round.Entries {
				e.Rounds = append(e.Rounds, outcome(len(e.Rounds), letter(rounds, len(gotRounds))))
			}
			gotRounds = append(gotRounds, describe(*s.round.Entries[0]))
		default:
			return gotSolos, gotRounds
		}
	}
	t.Fatal("the run does not end")
	return nil, nil
}

// summarize joins words, and writes n equal ones in a row as word*n.
func summarize(words []string) string {
	var groups []string
	for len(words) > 0 {
		n := 1
		for n < len(words) && words[n] == words[0] {
			n++
		}
		groups = append(groups, strings.TrimSuffix(fmt.Sprintf("%s*%d", words[0], n), "*1"))
		words = words[n:]
	}
	return strings.Join(groups, " ")
}

func TestPlanner_Next(t *testing.T) {
	oneCPU := func(p *planner) { p.oneServerCPU = true }
	users := func(p *planner) { p.ownServers = false }
	synced := func(p *planner) { p.LedgerSync = true }
	const lowered = "acquire@1000*6 job@500*6"
	for _, c := range []struct {
		name                  string
		paths                 []string // setnx if nil
		change                func(*planner)
		solos, rounds         string // see outcome
		wantSolos, wantRounds string
	}{
		{name: "quiet", wantSolos: "1000", wantRounds: "both@1000*6"},
		{name: "one CPU", change: oneCPU, wantSolos: "1000", wantRounds: "acquire@1000*6 job@1000*6"},
		{name: "one CPU at a low rate", change: func(p *planner) { p.oneServerCPU, p.Rate = true, 500 },
			wantSolos: "500", wantRounds: "both@500*6"},
		{name: "a baseline that needs the ledger", paths: []string{"row-lock", "setnx"}, change: oneCPU,
			wantSolos: "1000*2", wantRounds: "both@1000*6"},
		{name: "no ledger", change: func(p *planner) { p.Ledger = false }, solos: "sss",
			wantSolos: "1000*3", wantRounds: "acquire@1000*6"},

		{name: "two failed attempts", solos: "qq", wantSolos: "1000*3", wantRounds: "both@1000*6"},
		{name: "three failed attempts", solos: "qqq", wantSolos: "1000*3 500 1000", wantRounds: lowered},
		{name: "disturbed attempts", solos: "QQQQ", wantSolos: "1000*5", wantRounds: "both@1000*6"},
		{name: "always disturbed", solos: "QQQQQQQQQQQ", wantSolos: "1000*11 500 1000", wantRounds: lowered},
		{name: "the first slow path ends a rate", paths: []string{"setnx", "fencing", "idempotent"}, solos: ".qqq",
			wantSolos: "1000*4 500*3 1000*3", wantRounds: lowered},
		{name: "a queue at every rate", solos: "qqqqqqq",
			wantSolos: "1000*3 500*3 250 1000", wantRounds: "acquire@1000*6 job@250*6"},
		{name: "saturated at every rate", solos: strings.Repeat("s", 21),
			wantSolos:  "1000*3 500*3 250*3 125*3 62.5*3 31.25*3 15.625*3 1000",
			wantRounds: "acquire@1000*6 job@15.625*6"},

		{name: "too few calm rounds", rounds: ".D", wantSolos: "1000", wantRounds: "both@1000*7"},
		{name: "a queue in one round", rounds: "q", wantSolos: "1000", wantRounds: "both@1000*6"},
		{name: "a queue in the rounds", rounds: "qqqqqq", wantSolos: "1000", wantRounds: "both@1000*6 job@500*6"},
		{name: "a queue in rounds without an acquire", change: oneCPU, rounds: "......qqqq",
			wantSolos: "1000", wantRounds: "acquire@1000*6 job@1000*4 job@500*6"},
		{name: "a queue in all rounds", rounds: strings.Repeat("q", 30),
			wantSolos: "1000", wantRounds: "both@1000*6 job@500*4 job@250*4 job@125*6"},

		{name: "a queue on the user's servers", change: users, solos: "q", rounds: "qqqqqq",
			wantSolos: "1000", wantRounds: "both@1000*6"},
		{name: "the user's lock is saturated", change: users, solos: "lll", wantSolos: "1000*3", wantRounds: "both@1000*6"},
		{name: "the user's ledger is saturated", change: users, solos: "sss",
			wantSolos: "1000*3 500 1000", wantRounds: lowered},

		{name: "synced commits", change: synced, wantSolos: "1000 250", wantRounds: "both@1000*6 synced@250*6"},
		{name: "a slow disk", change: synced, solos: ".dddd",
			wantSolos: "1000 250*3 125", wantRounds: "both@1000*6 synced@125*6"},

		{name: "a given rate of the job", change: func(p *planner) { p.JobRate = 500 }, solos: "qqq", rounds: "......qqqqqq",
			wantSolos: "500*3 1000", wantRounds: lowered},
		{name: "one rate", change: func(p *planner) { p.OneRate = true }, solos: "qqq",
			wantSolos: "1000*3 500", wantRounds: "both@500*6"},
		{name: "several drivers", change: func(p *planner) { p.Share.Count = 2 }, rounds: "DDqqqq",
			wantRounds: "both@1000*6"},
		{name: "a hot key that is held for 4 ms",
			change:    func(p *planner) { p.Keys, p.Utilizations = 1, []float64{0.4, 0.8} },
			wantSolos: "400 100 200", wantRounds: "both@100*6 both@200*6"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.paths == nil {
				c.paths = []string{"setnx"}
			}
			p := testPlanner(t, c.paths...)
			if c.change != nil {
				c.change(&p)
			}
			solos, rounds := play(t, p, c.solos, c.rounds)
			if got := summarize(solos); got != c.wantSolos {
				t.Errorf("solo rounds at %q, want %q", got, c.wantSolos)
			}
			if got := summarize(rounds); got != c.wantRounds {
				t.Errorf("rounds %q, want %q", got, c.wantRounds)
			}
		})
	}
}
