package text

import (
	"strings"
	"testing"

	"lockcost/results"
	"lockcost/results/resultstest"
)

func TestWriteDrill_Golden(t *testing.T) {
	var out strings.Builder
	for _, change := range []func(*results.Drill, *results.DrillPath){
		func(*results.Drill, *results.DrillPath) {},
		func(d *results.Drill, p *results.DrillPath) {
			d.Changes[0].DemotedNS = 26e9
			p.Events = map[results.Event]int64{results.LostGrant: 9, results.ChargedTwice: 8, results.RecordedTwice: 7}
			p.Errors = map[string]int64{"redis-timeout": 2, "redis-readonly": 30}
		},
		func(d *results.Drill, p *results.DrillPath) {
			d.Plan.Shards = 3
			d.Inconclusive = []string{"the drill was interrupted"}
			p.Unverified = 5
			p.OutageOpen = true
			delete(p.Phases, results.After)
		},
	} {
		d := &results.Drill{
			Plan: results.DrillPlan{RatePerS: 100, HoldNS: 2e9}, TriggerNS: 15e9, EndNS: 40e9,
			Changes: []results.PrimaryChange{{
				From:   results.RedisProcess{Addr: "a:6379", RunID: "0123456789"},
				To:     results.RedisProcess{Addr: "b:6379", RunID: "abcdefabcd"},
				SeenNS: 16e9, DemotedNS: 16e9,
			}},
			Paths: []results.DrillPath{{
				Path: "setnx", AtRisk: 200, OutageNS: 8e8,
				Events: map[results.Event]int64{results.LostGrant: 0, results.DoubleGrant: 0, results.OrphanedLock: 1},
				Phases: map[results.Phase]results.Span{
					results.Before: resultstest.SpanOf(3e5), results.After: resultstest.SpanOf(4e5),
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
		got := DrillConditions(&results.Drill{Plan: results.DrillPlan{RatePerS: 20}, Paths: []results.DrillPath{
			{Requests: 1000 - dropped, Errors: map[string]int64{results.DriverOverloaded: dropped}},
		}})
		if !strings.HasPrefix(got, want) {
			t.Errorf("%d of 1000 requests dropped: got %q, want prefix %q", dropped, got, want)
		}
	}
}
