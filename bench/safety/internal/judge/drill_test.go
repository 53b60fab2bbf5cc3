package judge

import (
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/results"
	"lockcost/results/safety"
)

// Two shards get a request every 10 ns, held for 50 ns. Shard 1 is down from 200 to 500.
func TestTally_OnlyFailedShardCounts(t *testing.T) {
	var tally Tally
	for ns := int64(0); ns < 1000; ns += 10 {
		for shard := range 2 {
			if shard == 1 && ns > 200 && ns < 500 {
				tally.Add([]history.Op{attempt(ns, "redis-timeout")}, shard)
				continue
			}
			holder := attempt(ns, history.Granted)
			holder.TTLNS = 600
			holder.Release = &history.Step{InvokedNS: ns + 50, Result: history.Released}
			tally.Add([]history.Op{holder, attempt(ns+40, history.Held)}, shard)
		}
	}
	p := tally.Result(&safety.Drill{
		TriggerNS: 100, RecoveredNS: 600, EndNS: 1000, BucketNS: 100,
		Changes: []results.PrimaryChange{{Shard: 1, LastSeenNS: 195}},
	}, "setnx")
	if p.AtRisk != 5 || p.OutageNS != 300 || !p.OrphansExpired {
		t.Errorf("got %d at risk, outage %d, orphans expired %v; want 5, 300, true", p.AtRisk, p.OutageNS, p.OrphansExpired)
	}
	if before, after := p.Phases[safety.Before].Count, p.Phases[safety.After].Count; before != 20 || after != 80 {
		t.Errorf("got %d grants before the trigger and %d after the recovery, want 20 and 80", before, after)
	}
}

// Redis grants nothing from 200 to 700, and answers again from 500.
func TestTally_ClientsPartOfTheOutage(t *testing.T) {
	var tally Tally
	for ns := int64(0); ns < 1000; ns += 10 {
		op := attempt(ns, history.Granted)
		switch op.Acquire.ReturnedNS = ns; {
		case ns > 200 && ns < 500:
			op.Acquire.Result = "redis-timeout"
		case ns >= 500 && ns < 700:
			op.Acquire.Result = history.Unreplicated
		default:
			op.Release = &history.Step{InvokedNS: ns + 5, Result: history.Released}
		}
		tally.Add([]history.Op{op}, 0)
	}
	for seenNS, want := range map[int64]int64{380: 120, 555: 5, 805: 0} {
		p := tally.Result(&safety.Drill{
			TriggerNS: 100, EndNS: 1000, BucketNS: 100, Changes: []results.PrimaryChange{{SeenNS: seenNS}},
		}, "setnx")
		if p.OutageNS != 500 || *p.ClientOutageNS != want {
			t.Errorf("seen at %d: got %d of %d, want %d of 500", seenNS, *p.ClientOutageNS, p.OutageNS, want)
		}
	}
}

func TestDrillInconclusive(t *testing.T) {
	for name, change := range map[string]func(*safety.Drill){
		"interrupted":     func(d *safety.Drill) { d.Interrupted = true },
		"not triggered":   func(d *safety.Drill) { d.TriggerNS = -1 },
		"no failover":     func(d *safety.Drill) { d.Changes = nil },
		"restart":         func(d *safety.Drill) { d.Changes[0].Restart = true },
		"no recovery":     func(d *safety.Drill) { d.RecoveredNS = 0 },
		"nothing at risk": func(d *safety.Drill) { d.Paths[1].AtRisk = 0 },
		"locks elsewhere": func(d *safety.Drill) { d.Paths[1].Unseen = true },
		"unverified lock": func(d *safety.Drill) { d.Paths[1].Unverified = 1 },
	} {
		d := &safety.Drill{
			Observable: true, RecoveredNS: 1, Changes: []results.PrimaryChange{{}},
			Paths: []safety.DrillPath{{AtRisk: 1}, {AtRisk: 1}},
		}
		if got := DrillInconclusive(d); len(got) != 0 {
			t.Fatalf("clean drill: got %q, want no reason", got)
		}
		change(d)
		if got := DrillInconclusive(d); len(got) != 1 {
			t.Errorf("%s: got %q, want one reason", name, got)
		}
	}
}
