package analysis

import (
	"testing"
	"time"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/resultstest"
)

// busyPath returns a path whose servers use the given shares of their CPU time in its rounds.
func busyPath(name string, micros int64, ratios ...float64) latency.Entry {
	e := steady(name, micros)
	for i := range e.Rounds {
		e.Rounds[i].ServersBusyRatio = ratios[i%len(ratios)]
	}
	return e
}

func TestTooBusy_WithholdsOnlyTheTailOfTheJob(t *testing.T) {
	for name, c := range map[string]struct {
		base, remedy latency.Entry
		withheld     bool
	}{
		"calm":                 {busyPath("setnx", 100, 0.3), busyPath("fencing", 200, 0.3), false},
		"a few slow rounds":    {busyPath("setnx", 100, 0.3), busyPath("fencing", 200, 0.3, 0.3, 0.65), false},
		"the remedy is busy":   {busyPath("setnx", 100, 0.3), busyPath("fencing", 200, 0.65), true},
		"the baseline is busy": {busyPath("setnx", 100, 0.65), busyPath("fencing", 200, 0.3), true},
		"the user's servers":   {busyPath("setnx", 100, 0), busyPath("fencing", 200, 0), false},
	} {
		r := &latency.Record{Entries: []latency.Entry{c.base, c.remedy}}
		if err := Summarize(r.Entries); err != nil {
			t.Fatal(err)
		}
		costs, problems := r.Entries[1].Cost, Problems(r.Entries)
		busy := problems != nil && problems[0].Kind == BusyServers
		if _, has := costs[latency.SpanJob][results.P99]; has == c.withheld || busy != c.withheld {
			t.Errorf("%s: job costs %v and problems %v, want withheld = %v", name, costs[latency.SpanJob], problems, c.withheld)
		}
		if !costs[latency.SpanAcquire][results.P99].Resolved() || !costs[latency.SpanJob][results.P50].Resolved() {
			t.Errorf("%s: got %v, want the costs of the acquire and of the job's P50", name, costs)
		}
		var open bool
		for _, check := range CheckSLOs(r, []latency.SLO{{Span: latency.SpanJob, Percentile: results.P99, LimitNS: 1}}) {
			open = open || check.Doubt == latency.DoubtHeadroom
		}
		if open != c.withheld {
			t.Errorf("%s: a miss is inconclusive = %t, want %t", name, open, c.withheld)
		}
	}
}

func TestDiskTooBusy(t *testing.T) {
	for name, sync := range map[string]func(*latency.Entry){
		"--ledger-sync":       func(e *latency.Entry) { e.LedgerSync = true },
		"--durability strict": func(e *latency.Entry) { e.Durability = &latency.Durability{Ledger: "synced"} },
	} {
		e := steady("fencing", 100) // five round trips of 1 ms, and 500 µs in the ledger
		e.RatePerS, e.LedgerRTTNS, e.Rounds[0].Work.LedgerRoundTrips = 2000, int64(time.Millisecond), new(5.0)
		e.Rounds[0].Spans[latency.SpanEffect] = resultstest.SpanOf(5500e3)
		if DiskTooBusy(e) {
			t.Errorf("%s: the disk is too busy without it", name)
		}
		sync(&e)
		for rate, want := range map[float64]bool{900: false, 1100: true} {
			if e.JobRatePerS = rate; DiskTooBusy(e) != want {
				t.Errorf("%s: %v/s × %v is too much for the disk = %t, want %t", name, rate, e.ServiceTime(), !want, want)
			}
		}
	}
}

func TestCheckSLO_ShareOfTheJobs(t *testing.T) {
	for jobRate, want := range map[float64]latency.SLOOutcome{250: latency.SLOMet, 125: latency.SLOInconclusive} {
		e := steady("setnx", 100)
		e.JobRatePerS = jobRate
		r := &latency.Record{Entries: []latency.Entry{e}}
		r.Plan.RatePerS, r.Plan.JobRatePerS = 1000, 250
		if err := Summarize(r.Entries); err != nil {
			t.Fatal(err)
		}
		checks := CheckSLOs(r, []latency.SLO{
			{Span: latency.SpanAcquire, Percentile: results.P99, LimitNS: 1e9},
			{Span: latency.SpanJob, Percentile: results.P99, LimitNS: 1e9},
		})
		if c := checks[0]; c.Outcome != latency.SLOMet || c.RatePerS != 1000 || c.LockRatePerS != 0 {
			t.Errorf("acquire beside %v jobs/s: got %+v, want it met at 1000/s", jobRate, c)
		}
		if c := checks[1]; c.Outcome != want || c.RatePerS != jobRate || c.LockRatePerS != 1000 {
			t.Errorf("job at %v/s: got %+v, want %s and both rates", jobRate, c, want)
		}
	}
}

// If only a quarter of the jobs are whole, their failures are four times as large a share of them.
func TestFailedRatio_CountsOnlyWholeJobs(t *testing.T) {
	e := steady("setnx", 100)
	for i := range e.Rounds {
		r := &e.Rounds[i]
		r.Offered, r.Errors, r.FailedAfterAcquire = 1000, map[string]int64{"ledger": 5}, 5
		r.Whole = &latency.Counts{Offered: 250, Errors: r.Errors, FailedAfterAcquire: 5}
	}
	if job, acquire := FailedRatio(e, latency.SpanJob), FailedRatio(e, latency.SpanAcquire); job != 0.02 || acquire != 0 {
		t.Errorf("got %v of the jobs and %v of the acquires, want 0.02 and 0", job, acquire)
	}
	if verdict, _ := Classify(e.Rounds[0], e, latency.Plan{}, latency.SpanJob); verdict != latency.Failing {
		t.Errorf("got the verdict %s, want %s", verdict, latency.Failing)
	}
}
