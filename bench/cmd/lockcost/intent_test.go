package main

import (
	"math"
	"strings"
	"testing"

	"lockcost/env/envtest"
	"lockcost/results/latency/analysis"
	"lockcost/results/latency/runstore"
)

func TestRun_WorkOfTheIntent(t *testing.T) {
	for _, engine := range []string{"mysql", "postgres"} {
		t.Run(engine, func(t *testing.T) {
			if engine == "postgres" {
				envtest.Long(t)
			}
			dir := t.TempDir()
			stdout, _ := callDone(t, "run", "--paths", "setnx,intent", "--ledger-engine", engine, "--nodes", "sentinel=0",
				"--rate", "200", "--rounds", "1", "--duration", "500ms", "--op-timeout", "10s", "--quiet", "--out", dir)
			want := map[string][4]float64{"setnx": {2, 5, 1, 1}, "intent": {2, 6, 2, 2}}
			for _, e := range must(runstore.Runs.Load(dir))(t).Entries {
				if e.Control {
					continue
				}
				var got [4]float64
				w := analysis.WorkOf(e)
				for i, n := range []*float64{w.RedisRoundTrips, w.LedgerRoundTrips, w.Commits, w.ProviderCalls} {
					if n != nil {
						got[i] = math.Round(*n)
					}
				}
				if got != want[e.Name()] {
					t.Errorf("%s: got %v round trips to Redis and to the ledger, commits and calls; want %v",
						e.Name(), got, want[e.Name()])
				}
			}
			for _, want := range []string{"intent adds 1 ledger round trip, 1 commit and 1 provider call", "intent (+ 1 provider call)"} {
				if !strings.Contains(strings.Join(strings.Fields(stdout), " "), want) {
					t.Errorf("got\n%s\nwant it to say %q", stdout, want)
				}
			}
		})
	}
}
