package failover

import (
	"context"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/internal/topology"
	"lockcost/results"
)

// ServiceScenarios returns the events that a plan with a Service runs its traffic through. The
// other scenarios show what can happen; these show how often it does.
func ServiceScenarios() []Scenario {
	needs := Needs{Replicas: 1, Network: true, ClientProxies: true}
	return []Scenario{
		{
			Name: "service-crash", Class: results.ClassCrash, Needs: needs,
			Summary: "the primary is lost with all data in flight to its replicas",
			Fault:   []step{network(reset, replicas, primary), kill(primary)},
			After:   []step{awaitWrite(replicas), awaitAnnouncement, awaitBothClients},
		},
		{
			Name: "service-failover", Class: results.ClassPlannedFailover, Needs: needs,
			Summary: "SENTINEL FAILOVER",
			Fault:   []step{sentinelFailover()},
			// Some libraries lock on the old primary until it is demoted.
			After: []step{awaitWrite(replicas), awaitAnnouncement, awaitDemotion, awaitBothClients},
		},
	}
}

// awaitBothClients lets the load run until both clients get locks again, and a second longer.
// If one gets none, the result says that the outage is open.
func awaitBothClients(ctx context.Context, t *trial) error {
	since := t.clock.Now()
	_ = poll.Until(ctx, 2*topology.SettleTimeout, func() error {
		granted := t.traffic.Clients[0].GrantedSince(since) && t.traffic.Clients[1].GrantedSince(since)
		return experiment.ErrorIf(!granted, "no grant")
	})
	return poll.Sleep(ctx, time.Second)
}

// strata counts what happened to each kind of the service's orders.
func (t *trial) strata() (all []results.StratumCounts) {
	service, e := t.cell.service, t.evidence
	for _, stratum := range results.Strata {
		if rate := service.StratumRate(stratum); rate > 0 {
			all = append(all, results.StratumCounts{Stratum: stratum, RatePerS: rate})
		}
	}
	first, _ := t.traffic.Orders()
	seen := map[int64]bool{}
	for _, op := range e.Ops {
		if seen[op.Order] {
			continue
		}
		seen[op.Order] = true
		counts := &all[slices.IndexFunc(all, func(c results.StratumCounts) bool {
			return c.Stratum == service.Stratum(op.Order-first)
		})]
		if e.Payments[op.Order] > 1 {
			counts.ChargedTwice++
		}
		switch charges := e.Charges[op.Order]; {
		case charges > 1:
			counts.RecordedTwice++
		case charges == 0:
			counts.Failed++
		}
	}
	return all
}
