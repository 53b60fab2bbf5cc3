package bench

import (
	"math"
	"testing"

	"github.com/google/go-cmp/cmp"

	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/env/usage"
	"lockcost/results"
)

func TestMeasure_ResourceUsage(t *testing.T) {
	plan := faultPlan(mustFind(t, "setnx-wait"))
	plan.Ledger, plan.Rate = true, 200 // sustainable on a busy machine
	stack := processtest.Start(t, plan.Spec())
	// Little's law: connections in use = rate × time in the ledger.
	var run results.Run
	var inUse, predicted float64
	for range 3 { // a driver stall loses jobs and samples
		run = measureWithFault(t, stack, plan, beforeRun, func() {})
		inUse = run.Connections[results.LedgerPool].Mean
		predicted = plan.Rate * float64(run.Spans[results.SpanEffect].MeanNS) / 1e9
		if run.Granted == run.Offered && inUse > predicted/2 && inUse < 1.5*predicted+0.2 {
			break
		}
		t.Logf("retrying: %d of %d granted, %v connections in use, by Little's law %v",
			run.Granted, run.Offered, inUse, predicted)
	}
	if inUse < predicted/2 || inUse > 1.5*predicted+0.2 {
		t.Errorf("%v ledger connections in use, want about %v by Little's law", inUse, predicted)
	}
	at := func(server string, of func(results.Resources) *float64) float64 {
		t.Helper()
		v := of(run.Resources[server])
		if v == nil {
			t.Errorf("%s: unknown counters: %v", server, run.Resources[server].Unknown)
			return math.NaN()
		}
		return *v
	}
	commands := func(r results.Resources) *float64 { return r.Commands }
	for server, want := range map[string][2]float64{
		"primary": {4, 8}, // SET, WAIT, and a script with two commands
		"ledger":  {4, 9}, // a read, and a transaction
	} {
		if v := at(server, commands); v < want[0] || v > want[1] {
			t.Errorf("%s: got %v commands per operation, want %v to %v", server, v, want[0], want[1])
		}
	}
	if v := at("ledger", func(r results.Resources) *float64 { return r.Fsyncs }); v <= 0 || v > 10 {
		t.Errorf("the ledger synced %v times per operation", v)
	}
	sent := at("primary", func(r results.Resources) *float64 { return r.ReplicationBytes })
	received := at("replica-1", func(r results.Resources) *float64 { return r.ReplicationBytes })
	if sent < 50 || math.Abs(sent-received) > 0.1*sent {
		t.Errorf("the primary sent %v bytes to the replica per operation, which received %v", sent, received)
	}
	for _, server := range []string{results.DriverResources, "primary", "replica-1", "ledger"} {
		if v := at(server, func(r results.Resources) *float64 { return r.CPUNS }); v <= 0 {
			t.Errorf("%s took %v ns per operation", server, v)
		}
	}
	for _, pool := range []string{results.LockPool, results.LedgerPool} {
		c := run.Connections[pool]
		if c.Samples == 0 || c.Mean <= 0 || c.Mean > float64(c.Max) || c.Max > c.Pool {
			t.Errorf("connections of the %s pool: %+v", pool, c)
		}
	}
}

func TestToResources_PerOperation(t *testing.T) {
	used := usage.Usage{"primary": {
		Values:  map[env.Counter]float64{env.BytesIn: 1000},
		Unknown: map[env.Counter]string{env.BytesOut: "no such counter"},
	}}
	recording := &load.Recording{Slots: 100, InWindow: 50, Stats: results.DriverStats{CPUNS: 5000}}
	want := map[string]results.Resources{
		results.DriverResources: {CPUNS: new(100.0)},
		"primary":               {BytesIn: new(5.0), Unknown: map[string]string{"bytes_out_per_op": "no such counter"}},
	}
	if diff := cmp.Diff(want, toResources(used, recording, 2)); diff != "" {
		t.Errorf("toResources with two drivers (-want +got):\n%s", diff)
	}
	if got := toResources(used, &load.Recording{}, 1); got != nil {
		t.Errorf("got %v without operations, want nil", got)
	}
}

func TestPools_Quantiles(t *testing.T) {
	now := 0
	all := newPools(poolUsage{name: "lock", size: 8, inUse: func() int { return now }}, poolUsage{name: "absent"})
	for range 9990 {
		all.sample()
	}
	for now = 5; now < 8; now++ {
		for range 4 {
			all.sample()
		}
	}
	found := all.results()
	c := found["lock"]
	if len(found) != 1 || c.Max != 7 || c.P50 != 0 || c.P999 == nil || *c.P999 != 5 || c.Samples != 10002 {
		t.Errorf("got %+v; want P50 0, P99.9 5 and max 7 of 10002 samples", found)
	}
}
