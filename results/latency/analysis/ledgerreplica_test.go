package analysis

import (
	"testing"

	"lockcost/results"
	"lockcost/results/latency"
)

func TestPriceOfReplica(t *testing.T) {
	const ms = int64(1e6)
	exact := func(ns int64) latency.Latency { return latency.Latency{ValueNS: ns, LowNS: ns, Samples: 300} }
	comparison := func(rate float64, rttNS int64, p50 latency.Latency) latency.Comparison {
		c := latency.Conditions{RatePerS: rate, Effect: latency.EffectCharge, LedgerSync: true, LedgerReplicaRTTNS: rttNS}
		e := &latency.Entry{Conditions: c, Rounds: make([]latency.Round, 1)}
		e.Rounds[0].Verdict = latency.Valid
		e.Path = "setnx"
		e.Summary = map[latency.SpanName]map[results.Percentile]latency.Latency{latency.SpanJob: {results.P50: p50}}
		return latency.Comparison{Conditions: c, Entries: []*latency.Entry{e}}
	}
	for name, c := range map[string]struct {
		replicated latency.Comparison
		wantNS     int64
	}{
		"measured":          {comparison(100, 2*ms, exact(7*ms)), 3 * ms},
		"another rate":      {comparison(50, 2*ms, exact(7*ms)), 0},
		"less than the RTT": {comparison(100, 2*ms, exact(5*ms)), 0},
		"only a bound":      {comparison(100, 2*ms, latency.Latency{ValueNS: 7 * ms, Samples: 300}), 0},
		"not measured":      {latency.Comparison{}, 0},
	} {
		got := PriceOfReplica(latency.Table{Synced: comparison(100, 0, exact(4*ms)), Replicated: c.replicated}, "setnx")
		if (got == nil) != (c.wantNS == 0) || got != nil && got.AddedNS() != c.wantNS {
			t.Errorf("%s: got %+v, want %d ns added", name, got, c.wantNS)
		}
	}
}
