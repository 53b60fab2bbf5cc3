package safetytext

import (
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
	"lockcost/results/safety"
)

func TestWriteDrill_Golden(t *testing.T) {
	var out strings.Builder
	for _, change := range []func(*safety.Drill, *safety.DrillPath){
		func(_ *safety.Drill, p *safety.DrillPath) { p.ClientOutageNS = new(int64(1e7)) },
		func(d *safety.Drill, p *safety.DrillPath) {
			d.Changes[0].DemotedNS, p.ClientOutageNS = 26e9, new(int64(3e8))
			p.Events = map[safety.Event]int64{safety.LostGrant: 9, safety.ChargedTwice: 8, safety.RecordedTwice: 7}
			p.Errors = map[string]int64{"redis-timeout": 2, "redis-readonly": 30}
		},
		func(d *safety.Drill, p *safety.DrillPath) {
			d.Plan.Shards = 3
			d.Inconclusive = []string{"the drill was interrupted"}
			p.Unverified = 5
			p.OutageOpen = true
			delete(p.Phases, safety.After)
		},
	} {
		d := &safety.Drill{
			Plan: safety.DrillPlan{RatePerS: 100, HoldNS: 2e9}, TriggerNS: 15e9, EndNS: 40e9,
			Changes: []results.PrimaryChange{{
				From:   results.RedisProcess{Addr: "a:6379", RunID: "0123456789"},
				To:     results.RedisProcess{Addr: "b:6379", RunID: "abcdefabcd"},
				SeenNS: 16e9, DemotedNS: 16e9,
			}},
			Paths: []safety.DrillPath{{
				Path: "setnx", AtRisk: 200, OutageNS: 8e8,
				Events: map[safety.Event]int64{safety.LostGrant: 0, safety.DoubleGrant: 0, safety.OrphanedLock: 1},
				Phases: map[safety.Phase]results.Span{
					safety.Before: resultstest.SpanOf(3e5), safety.After: resultstest.SpanOf(4e5),
				},
			}},
		}
		change(d, &d.Paths[0])
		if err := WriteDrill(&out, d); err != nil {
			t.Fatal(err)
		}
		out.WriteString("====\n")
	}
	resultstest.Golden(t, "drill.txt", out.String())
}

func TestDrillConditions_ReachedRate(t *testing.T) {
	for dropped, want := range map[int64]string{5: "20 locks/s per path for", 15: "19.7 of 20 locks/s per path (driver"} {
		got := DrillConditions(&safety.Drill{Plan: safety.DrillPlan{RatePerS: 20}, Paths: []safety.DrillPath{
			{Requests: 1000 - dropped, Errors: map[string]int64{safety.DriverOverloaded: dropped}},
		}})
		if !strings.HasPrefix(got, want) {
			t.Errorf("%d of 1000 requests dropped: got %q, want prefix %q", dropped, got, want)
		}
	}
}
