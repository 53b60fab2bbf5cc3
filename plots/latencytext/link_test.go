package latencytext

import (
	"slices"
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/resultstest"
)

// bothStates returns a summarized run in which WAIT takes 3 ms, and 5 ms after the replica has reconnected.
func bothStates(t *testing.T) *latency.Record {
	t.Helper()
	network := results.Network{ReplicaRTTNS: 1e6}
	r := fourPaths()
	r.Plan.Networks, r.Entries = []results.Network{network}, nil
	for i, micros := range []int64{1000, 3000, 1100, 5000} {
		e := resultstest.Entry([]string{"setnx", "setnx-wait"}[i%2], slices.Repeat([]int64{micros}, 6)...)
		e.Network = network
		e.ReplicaNagle = i >= 2
		r.Entries = append(r.Entries, e)
	}
	if err := analysis.SummarizeRecord(r); err != nil {
		t.Fatal(err)
	}
	return r
}

// summaryOf returns the summary of a record as one line.
func summaryOf(t *testing.T, r *latency.Record) string {
	t.Helper()
	var out strings.Builder
	if err := WriteSummary(&out, r); err != nil {
		t.Fatal(err)
	}
	resultstest.CheckWidth(t, out.String())
	return strings.Join(strings.Fields(out.String()), " ")
}

func TestSummary_EachStateHasItsOwnBaseline(t *testing.T) {
	got := summaryOf(t, bothStates(t))
	for _, want := range []string{
		"before the replica has reconnected: acquire at 1,000/s job at 1,000/s",
		"setnx 1.00 1.00 1.00 1.00 setnx-wait 3.00 3.00 2.00 3.00 3.00 2.00 2.00",
		"after the replica has reconnected (simulated, no other writers) setnx 1.10 1.10 1.10 1.10",
		"setnx-wait 5.00 5.00 3.90 5.00 5.00 3.90 3.90",
		"Redis 8.12+ stays fast",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to say %q", got, want)
		}
	}
}

func TestSummary_OtherRateAfterTheReconnection(t *testing.T) {
	r := bothStates(t)
	r.Entries[2].RatePerS, r.Entries[3].RatePerS = 250, 250
	const want = "no other writers), at 250/s setnx"
	if got := summaryOf(t, r); !strings.Contains(got, want) {
		t.Errorf("got %q, want it to say %q", got, want)
	}
}

// A reader must see which rows were measured with another RTT than the planned one.
func TestSummary_MissedRTT(t *testing.T) {
	const (
		heading  = "at 250/s; replica RTT 1.20 ms, not 1.00 ms setnx"
		sentence = "missed its target in most rounds: replica RTT 1.20 ms, not 1.00 ms."
	)
	for name, c := range map[string]struct{ fast, slow bool }{
		"neither": {}, "fast replica": {fast: true}, "slow replica": {slow: true}, "both": {true, true},
	} {
		r := bothStates(t)
		r.Entries[2].RatePerS, r.Entries[3].RatePerS = 250, 250 // so that the heading needs a second line
		eachPath(r, func(e *latency.Entry) {
			rtt := &results.MeasuredRTT{TargetNS: 1e6, P50NS: 1e6}
			if e.ReplicaNagle && c.slow || !e.ReplicaNagle && c.fast {
				rtt.P50NS = 1.2e6
			}
			for i := range e.Rounds {
				e.Rounds[i].ReplicaRTT = rtt
			}
			e.Rounds[0].ReplicaRTT = &results.MeasuredRTT{TargetNS: 1e6, P50NS: 3e6} // one round decides nothing
		})
		if got := summaryOf(t, r); strings.Contains(got, heading) != c.slow || strings.Contains(got, sentence) != c.fast {
			t.Errorf("%s: got %q, want the RTT in the heading = %t, and below the table = %t", name, got, c.slow, c.fast)
		}
	}
}

func TestMissedRTT_NeedsMostRounds(t *testing.T) {
	for name, c := range map[string]struct {
		micros []int64
		want   string
	}{
		"half of the rounds": {[]int64{800, 800, 800, 1000, 1000, 1000}, ""},
		"the median":         {[]int64{3000, 1100, 1200, 1300, 1000}, "replica RTT 1.20 ms, not 1.00 ms"},
		"both directions":    {[]int64{1100, 1100, 1000, 1000, 900, 900}, "replica RTT 1.10 ms, not 1.00 ms"},
	} {
		e := latency.Entry{Rounds: make([]latency.Round, len(c.micros))}
		for i, micros := range c.micros {
			e.Rounds[i].ReplicaRTT = &results.MeasuredRTT{TargetNS: 1e6, P50NS: micros * 1e3}
		}
		if got := missedRTT([]*latency.Entry{&e}); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestSLO_NamesTheUntimedCall(t *testing.T) {
	r := resultstest.Reference[latency.Record](t, "charge/run.json")
	slo := latency.SLO{Span: latency.SpanJob, Percentile: results.P50, LimitNS: 1e9}
	r.SLOChecks = []latency.SLOCheck{{SLO: slo, Path: "intent", Span: slo.Span, Outcome: latency.SLOMet}}
	const want = "The SLO job:p50=1s is met by intent without the time of its 1 extra provider call."
	if got := strings.Join(sloNotes(r), " "); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestSLO_MustHoldInBothStates(t *testing.T) {
	for slo, want := range map[string]string{
		"p99=6ms": "The SLO p99=6ms is met by setnx and setnx-wait.",
		"p99=4ms": "The SLO p99=4ms is missed by setnx-wait after the replica has reconnected (P99 5.00 ms). " +
			"On Redis 8.12 or later, the replica stays fast. The SLO p99=4ms is met by setnx.",
		"p99=2ms": "The SLO p99=2ms is missed by setnx-wait before the replica has reconnected (P99 3.00 ms) and " +
			"setnx-wait after the replica has reconnected (P99 5.00 ms). The SLO p99=2ms is met by setnx.",
		"job:p99=1s": "The SLO job:p99=1s is met by setnx and setnx-wait.",
		"job:p99=4ms": "The SLO job:p99=4ms is missed by setnx-wait after the replica has reconnected (P99 5.00 ms). " +
			"On Redis 8.12 or later, the replica stays fast. The SLO job:p99=4ms is met by setnx.",
	} {
		r := bothStates(t)
		parsed, err := latency.ParseSLO(slo)
		if err != nil {
			t.Fatal(err)
		}
		r.SLOChecks = analysis.CheckSLOs(r, []latency.SLO{parsed})
		if got := strings.Join(sloNotes(r), " "); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// With hot keys, a path has a check in each state at each rate.
func TestSLO_PairsTheStatesOfOneRate(t *testing.T) {
	r := bothStates(t)
	r.Plan.Utilizations = []float64{0.5, 0.8}
	r.SLOChecks = nil
	for _, rate := range []float64{50, 80} {
		fast := latency.SLOCheck{Path: "setnx-wait@replica=1ms", RatePerS: rate, Outcome: latency.SLOMet}
		slow := fast
		if slow.Path, slow.Reconnected = fast.Path+",nagle", true; rate == 80 {
			slow.Outcome = latency.SLOMissed
		}
		r.SLOChecks = append(r.SLOChecks, fast, slow)
	}
	if got := SLOVerdicts(r, latency.SLOMet); len(got) != 1 || !strings.HasSuffix(got[0], "by setnx-wait at 50/s.") {
		t.Errorf("got %q, want a pass only at 50/s", got)
	}
}

func TestSummary_NamesBothRatesOfTheJob(t *testing.T) {
	r := bothStates(t)
	r.Plan.JobRatePerS = 250
	eachPath(r, func(e *latency.Entry) { e.JobRatePerS = 250 })
	r.SLOChecks = analysis.CheckSLOs(r, []latency.SLO{{Span: latency.SpanJob, Percentile: results.P99, LimitNS: 1e9}})
	got := summaryOf(t, r)
	for _, want := range []string{
		"acquire at 1,000/s job at 250/s",
		"is met at 250 jobs/s among 1,000 locks/s by setnx and setnx-wait.",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want it to say %q", got, want)
		}
	}
}

func TestSummary_RedisThatStaysFast(t *testing.T) {
	r := bothStates(t)
	r.Entries, r.Environment.Servers = r.Entries[:2], []results.Server{{Name: "primary", Kind: "Redis", Version: "8.12.2"}}
	if got := summaryOf(t, r); !strings.Contains(got, "keeps its replica fast") || strings.Contains(got, "best case") {
		t.Errorf("got %q, want it to say that this version has no slow state", got)
	}
}
