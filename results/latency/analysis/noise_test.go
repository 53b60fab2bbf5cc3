package analysis

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

func TestPick(t *testing.T) {
	// Each letter is a round.
	kinds := map[rune]roundNoise{
		'.': {},
		'n': {level: 0.004}, // noisy, but not disturbed
		'o': {level: 0.004, others: 0.004},
		'd': {level: 0.02},
		'D': {level: 0.3},
		'K': {level: 0.3, keep: true},
	}
	for _, c := range []struct {
		name, rounds string
		planned      int
		want         string // x marks the rounds that count
		missing      int
	}{
		{"nothing measured", "", 9, "", 9},
		{"quiet", ".........", 9, "xxxxxxxxx", 0},
		{"in progress", ".D.", 9, "xxx", 7},
		{"disturbed", "..D......", 9, "xx-xxxxxx", 1},
		{"repeated", "..D.......", 9, "xx-xxxxxxx", 0},
		{"the repeat is disturbed too", "..D......d", 9, "xx-xxxxxx-", 1},
		{"a little noise is no reason to repeat", "n..n..n..", 9, "xxxxxxxxx", 0},
		{"it is if it adds up", "n.nn..n.n", 9, "xxxxxx-x-", 2},
		{"quieter rounds then replace noisy ones", "n.nn..n.n..", 9, "xxxxxx-x-xx", 0},
		{"steady steal", "nnnnnnnnnnnn", 9, "xxxxxx------", 6},
		{"a daemon that is always there", "ooooooooo", 9, "xxxxxxxxx", 0},
		{"one that is not", "o.oo..o.o", 9, "xxxxxx-x-", 2},
		{"too few undisturbed rounds for an interval", "D.d.DdDDd.DD", 6, "-xxx-x--xx--", 3},
		{"fewer than half of the rounds are undisturbed", "......dddddddd", 14, "xxxxxxxxxxxxxx", 8},
		{"never calm", "DdDd", 2, "-x-x", 2},
		{"a round that must be kept", "K.....", 6, "xxxxxx", 0},
		{"more of those than planned", "KK.K", 2, "xx-x", 0},
		{"a single noisy round", "n", 1, "x", 0},
		{"a single disturbed round", "d", 1, "x", 1},
		{"its repeat is worse", "dD", 1, "x-", 1},
	} {
		var rounds []roundNoise
		for i, letter := range c.rounds {
			r := kinds[letter]
			r.number = i
			rounds = append(rounds, r)
		}
		kept, missing := pick(rounds, c.planned)
		got := []byte(strings.Repeat("-", len(rounds)))
		for _, i := range kept {
			got[i] = 'x'
		}
		if string(got) != c.want || missing != c.missing {
			t.Errorf("%s: pick(%s, %d) = %s, %d missing; want %s, %d",
				c.name, c.rounds, c.planned, got, missing, c.want, c.missing)
		}
	}
}

// noisyRun returns a run of two seconds on two CPUs, whose slowest operations took the given time. All others
// took 100 µs.
func noisyRun(round int, slowest time.Duration, noise latency.Noise) latency.Run {
	samples := append(slices.Repeat([]int64{100e3}, 400), slices.Repeat([]int64{int64(slowest)}, 100)...)
	run := resultstest.Run(round, samples...)
	run.Noise = noise
	run.WindowNS, run.CPUs = 2e9, max(noise.CPUs, 2)
	return run
}

func TestNoiseOf(t *testing.T) {
	const ms = time.Millisecond
	busy := latency.Noise{OtherProcessesRatio: 0.3}
	for _, c := range []struct {
		name    string
		slowest time.Duration
		noise   latency.Noise
		edit    func(*latency.Run)
		want    latency.Disturbance
		keep    bool
	}{
		{name: "slow operations are no evidence", slowest: 15 * ms},
		{name: "nor is a stall", slowest: 450 * ms, keep: true},
		{name: "a busy loop", slowest: 30 * ms, noise: busy, want: latency.OtherProcesses},
		{name: "it holds up the ledger", noise: busy, want: latency.OtherProcesses, edit: func(r *latency.Run) {
			r.Spans[latency.SpanJob] = noisyRun(0, 1000*ms, busy).Spans[latency.SpanJob]
		}},
		{name: "a script that starts and then stalls Redis", slowest: 150 * ms,
			noise: latency.Noise{OtherProcessesRatio: 0.045}, keep: true},
		{name: "noise counts even if nothing was slow", noise: busy, want: latency.OtherProcesses},
		{name: "steal", slowest: 5 * ms, noise: latency.Noise{StealRatio: 0.01}, want: latency.Steal},
		{name: "steal during a snapshot", slowest: 5 * ms, noise: latency.Noise{StealRatio: 0.01, Strained: true}},
		{name: "a stall during a snapshot", slowest: 50 * ms, keep: true,
			noise: latency.Noise{StealRatio: 0.1, DriverPauseRatio: 0.1, Strained: true}},
		{name: "one tick of steal", noise: latency.Noise{StealRatio: 0.0025}},
		{name: "a short pause", noise: latency.Noise{DriverPauseRatio: 0.01}},
		{name: "a long pause", noise: latency.Noise{DriverPauseRatio: 0.1}, want: latency.DriverPause},
		{name: "a large copy", slowest: 800 * ms, noise: latency.Noise{OtherWritesBytes: 300e6}, want: latency.OtherWrites},
		{name: "a browser on a large machine", noise: latency.Noise{CPUs: 16, OtherProcessesRatio: 0.05}},
		{name: "a build on a large machine", noise: latency.Noise{CPUs: 16, OtherProcessesRatio: 0.5},
			want: latency.OtherProcesses},
		{name: "a stall that outlasts the noise", slowest: 450 * ms, noise: latency.Noise{StealRatio: 0.02}, keep: true},
		{name: "timeouts", noise: busy, want: latency.OtherProcesses, edit: func(r *latency.Run) {
			r.Errors, r.TimedOut = map[string]int64{"ledger-pool-timeout": 9, "ledger-connection": 1}, 9
		}},
		{name: "a lost connection without a timeout", noise: busy, want: latency.OtherProcesses, keep: true,
			edit: func(r *latency.Run) { r.Errors = map[string]int64{"ledger-connection": 1} }},
		{name: "another error", noise: busy, want: latency.OtherProcesses, keep: true,
			edit: func(r *latency.Run) { r.Errors = map[string]int64{"redis-oom": 1} }},
		{name: "a failover", noise: busy, want: latency.OtherProcesses, keep: true,
			edit: func(r *latency.Run) { r.Failovers = []string{"the primary changed"} }},
		{name: "WAIT times out with little noise", noise: latency.Noise{StealRatio: 0.006}, keep: true,
			edit: func(r *latency.Run) {
				r.Unreplicated, r.Spans[latency.SpanAcquireFailed] = 5, resultstest.SpanOf(100e6)
			}},
	} {
		run := noisyRun(0, c.slowest, c.noise)
		if c.edit != nil {
			c.edit(&run)
		}
		if got, keep := Disturbance(run), noiseOf([]latency.Run{run}).keep; got != c.want || keep != c.keep {
			t.Errorf("%s: got the disturbance %q and keep = %v, want %q and %v", c.name, got, keep, c.want, c.keep)
		}
	}
}

// selected returns a summarized record of two paths with six planned rounds. Each letter is a round: "." is quiet, "D"
// is disturbed and slow, and "S" has a stall of a server. The noise is seen only in the run of the second path.
func selected(t *testing.T, rounds string) *latency.Record {
	t.Helper()
	r := &latency.Record{Paths: []latency.Path{resultstest.Path("setnx"), resultstest.Path("fencing")}}
	for i, letter := range rounds {
		slowest := map[rune]time.Duration{'.': 200e3, 'D': 8e6, 'S': 450e6}[letter]
		first, second := noisyRun(i, slowest, latency.Noise{}), noisyRun(i, slowest, latency.Noise{})
		if letter == 'D' {
			second.OtherProcessesRatio = 0.3
			second.Errors, second.TimedOut = map[string]int64{"ledger-timeout": 50}, 50
			second.FailedAfterAcquire, second.TimedOutAfterAcquire = 50, 50
		}
		r.Paths[0].Runs, r.Paths[1].Runs = append(r.Paths[0].Runs, first), append(r.Paths[1].Runs, second)
		SelectRounds(latency.Comparisons(r.Paths)[0], 6)
	}
	if err := Summarize(r.Paths); err != nil {
		t.Fatal(err)
	}
	return r
}

func TestSelectRounds_Consequences(t *testing.T) {
	slo := latency.SLO{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 1e6}
	for _, c := range []struct {
		rounds             string
		discarded          int
		p99, withDiscarded time.Duration
		disturbed, stalled bool
		slo                latency.SLOOutcome
	}{
		{rounds: "......", p99: 200e3, slo: latency.SLOMet},
		{rounds: "DD......", discarded: 2, p99: 200e3, withDiscarded: 8e6, slo: latency.SLOMet},
		{rounds: "D..S...", discarded: 1, p99: 450e6, withDiscarded: 450e6, stalled: true, slo: latency.SLOMissed},
		{rounds: "D.DDDDD.DDDD", discarded: 6, p99: 8e6, withDiscarded: 8e6, disturbed: true,
			slo: latency.SLOInconclusive},
		{rounds: "DDDDDDDDDDDD", discarded: 6, p99: 8e6, withDiscarded: 8e6, disturbed: true,
			slo: latency.SLOInconclusive},
		{rounds: "DDDDSDDDDDDD", discarded: 6, p99: 450e6, withDiscarded: 450e6, disturbed: true, stalled: true,
			slo: latency.SLOMissed},
	} {
		r := selected(t, c.rounds)
		near := func(ns int64, want time.Duration) bool { return time.Duration(ns-int64(want)).Abs() <= want/100 }
		for _, p := range r.Paths {
			p99 := p.Summary[latency.SpanAcquire][results.P99]
			if len(p.Runs) != 6 || len(p.Discarded) != c.discarded || p.Disturbed() != c.disturbed ||
				!near(p99.ValueNS, c.p99) || !near(p99.WithDiscardedNS, c.withDiscarded) {
				t.Errorf("%s, %s: %d rounds and %d discarded, disturbed = %v, P99 %+v; want %+v",
					c.rounds, p.Path, len(p.Runs), len(p.Discarded), p.Disturbed(), p99, c)
			}
			if got := CheckSLO(p, slo); got.Outcome != c.slo {
				t.Errorf("%s: SLO %+v, want the outcome %v", c.rounds, got, c.slo)
			}
			if o := CountOutcomes(&p); (o.Errors > 0) != (c.disturbed && p.Path == "fencing") {
				t.Errorf("%s, %s: got the errors %q, want the timeouts of the rounds that were kept", c.rounds, p.Path, o.Kinds())
			}
		}
		cost := r.Paths[1].Cost[latency.SpanAcquire]
		if cost[results.P50].Rounds != 6 || (cost[results.P99].Rounds == 0) != c.disturbed {
			t.Errorf("%s: costs %v, want one at P50, and one at P99 unless the machine stayed disturbed", c.rounds, cost)
		}
		if got := FindStalls(r.Paths, latency.SpanAcquire).LongestNS > 0; got != c.stalled {
			t.Errorf("%s: a server stalled = %v, want %v", c.rounds, got, c.stalled)
		}
	}
}

func TestSelectRounds_InterruptedRounds(t *testing.T) {
	r := selected(t, "......")
	for i, noise := range []latency.Noise{{}, {OtherProcessesRatio: 0.3}} {
		run := noisyRun(6+i, 0, noise)
		run.Interrupted = true
		r.Paths[0].Runs = append(r.Paths[0].Runs, run)
	}
	c := latency.Comparisons(r.Paths)[0]
	missing := SelectRounds(c, 7)
	if p := r.Paths[0]; missing != 1 || len(p.Runs) != 7 || len(p.Discarded) != 1 || c.Discarded() != 0 {
		t.Errorf("got %d rounds missing, %d runs, %d discarded runs and %d discarded rounds; want 1, 7, 1 and 0",
			missing, len(p.Runs), len(p.Discarded), c.Discarded())
	}
}
