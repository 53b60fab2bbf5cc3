package analysis

import (
	"slices"
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/hlog"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// ledgerPath returns a path whose jobs make five round trips of 1 ms to a ledger that serves them in
// 500 µs. In each round, all jobs but one queue for the given time, in microseconds.
func ledgerPath(name string, waits ...int64) latency.Entry {
	const fastest = 5500 * time.Microsecond
	e := resultstest.Entry(name)
	e.NeedsHeadroom, e.LedgerRTTNS = true, int64(time.Millisecond)
	for number, us := range waits {
		round := resultstest.Round(number, append(slices.Repeat([]int64{int64(fastest) + us*1000}, 499), int64(fastest))...)
		h, _, _ := hlog.MergeRounds([]latency.Round{round}, latency.SpanJob)
		round.Spans[latency.SpanEffect] = hlog.Record(latency.SpanEffect, h, h)
		round.Work.LedgerRoundTrips = new(5.0)
		e.Rounds = append(e.Rounds, round)
	}
	return e
}

func TestQueued(t *testing.T) {
	calm := ledgerPath("setnx", 300, 300, 300, 300, 300, 300, 300, 300)
	busy := ledgerPath("setnx-wait", 300, 4000, 300, 4000, 300, 4000, 300, 300)
	usersServers := busy
	usersServers.NeedsHeadroom = false
	slowLedger := func(waitMicros int64) latency.Entry {
		e := ledgerPath("setnx-wait", slices.Repeat([]int64{waitMicros}, 8)...)
		e.LedgerRTTNS = 0 // all 5.5 ms are then the ledger's own
		return e
	}
	for waitMicros, want := range map[int64]bool{10_000: false, 12_000: true} {
		if got := Queued(slowLedger(waitMicros)); got != want {
			t.Errorf("after %d µs in the queue of a slow ledger: got %t, want %t", waitMicros, got, want)
		}
	}
	rarelyIdle := ledgerPath("setnx-wait", slices.Repeat([]int64{1200}, 8)...)
	rarelyIdle.RarelyIdle = true
	for name, c := range map[string]struct {
		base, remedy latency.Entry
		withheld     bool
	}{
		"calm":                 {calm, ledgerPath("setnx-wait", 700, 700, 700, 700, 700, 700, 700, 700), false},
		"slow to wake up":      {calm, ledgerPath("setnx-wait", slices.Repeat([]int64{1200}, 8)...), false},
		"stalls in two rounds": {calm, ledgerPath("setnx-wait", 300, 300e3, 300, 300e3, 300, 300, 300, 300), false},
		"too busy to sleep":    {calm, rarelyIdle, true},
		"remedy queues":        {calm, busy, true},
		"baseline queues":      {busy, calm, true},
		"the user's servers":   {calm, usersServers, false},
	} {
		r := &latency.Record{Plan: latency.Plan{
			Load: latency.Load{RatePerS: 1000},
		}, Entries: []latency.Entry{c.base, c.remedy}}
		if err := Summarize(r.Entries); err != nil {
			t.Fatal(err)
		}
		costs, problems := r.Entries[1].Cost, Problems(r.Entries)
		queued := problems != nil && problems[0].Kind == NoHeadroom
		if (costs[latency.SpanJob] == nil) != c.withheld || queued != c.withheld {
			t.Errorf("%s: job costs %v and problems %v, want withheld = %v", name, costs[latency.SpanJob], problems, c.withheld)
		}
		if costs[latency.SpanAcquire] == nil {
			t.Errorf("%s: the acquire has no cost", name)
		}
		checks := CheckSLOs(r, []latency.SLO{{Span: latency.SpanJob, Percentile: results.P50, LimitNS: 1e9}})
		if slices.ContainsFunc(checks, func(c latency.SLOCheck) bool { return c.Outcome != latency.SLOMet }) != c.withheld {
			t.Errorf("%s: SLO checks %v, want one that is not met = %v", name, checks, c.withheld)
		}
	}
}

func TestQueued_NotWithSyncedCommits(t *testing.T) {
	for name, sync := range map[string]func(*latency.Entry){
		"--ledger-sync":       func(e *latency.Entry) { e.LedgerSync = true },
		"--durability strict": func(e *latency.Entry) { e.Durability = &latency.Durability{Ledger: "synced"} },
	} {
		e := ledgerPath("fencing", slices.Repeat([]int64{3200}, 7)...)
		before := Queued(e)
		if sync(&e); !before || Queued(e) {
			t.Errorf("%s: a wait is a queue without it = %t, and with it = %t", name, before, Queued(e))
		}
		for rate, want := range map[float64]bool{900: false, 1100: true} { // the injected RTTs do not count
			if e.RatePerS = rate; DiskTooBusy(e) != want {
				t.Errorf("%s: %v/s × %v is too much for the disk = %t, want %t", name, rate, ServiceTime(e), !want, want)
			}
		}
	}
}

func TestNoQueue(t *testing.T) {
	waiting := func(us int64) []latency.Entry {
		return []latency.Entry{ledgerPath("setnx", 300, 300, 300, 300), ledgerPath("fencing", us, us, us, us)}
	}
	for half, want := range map[int64]bool{300: false, 2000: false, 3800: true, 4000: true, 6000: true} {
		if got := NoQueue(latency.Comparisons(waiting(4000))[0], latency.Comparisons(waiting(half))[0]); got != want {
			t.Errorf("a wait of 4000 µs, and of %d at half the rate: got %t, want %t", half, got, want)
		}
	}
	halved := []latency.Entry{ledgerPath("fencing", 1400, 1400, 1400, 1400, 4000, 4000, 4000)}
	if half := latency.Comparisons(halved)[0]; !Waited(halved[0]) || NoQueue(latency.Comparisons(waiting(4000))[0], half) {
		t.Error("a wait that has shrunk in most rounds is said to have been no queue")
	}
	behind := waiting(4000)
	for i := range behind[1].Rounds {
		behind[1].Rounds[i].Verdict, behind[1].Rounds[i].Reasons = latency.Saturated, []latency.Reason{latency.ReasonBacklog}
	}
	if NoQueue(latency.Comparisons(behind)[0], latency.Comparisons(waiting(4000))[0]) {
		t.Error("a ledger that did not keep up is said to have had no queue")
	}
}

func TestCheckSLO_LoweredJob(t *testing.T) {
	acquire, job := steady("setnx", 100), steady("setnx", 100)
	acquire.Effect, job.RatePerS, job.JobOnly = latency.EffectNone, 500, true
	r := &latency.Record{Plan: latency.Plan{Load: latency.Load{RatePerS: 1000}}, Entries: []latency.Entry{acquire, job}}
	if err := Summarize(r.Entries); err != nil {
		t.Fatal(err)
	}
	for span, want := range map[latency.SpanName]latency.SLOOutcome{
		latency.SpanAcquire: latency.SLOMet, latency.SpanJob: latency.SLOInconclusive,
	} {
		checks := CheckSLOs(r, []latency.SLO{{Span: span, Percentile: results.P99, LimitNS: 1e9}})
		if len(checks) != 1 || checks[0].Outcome != want {
			t.Errorf("%s: got %v, want one check with outcome %s", span, checks, want)
		}
	}
}
