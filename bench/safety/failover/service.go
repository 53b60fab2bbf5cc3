package failover

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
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

// serviceWarmup lets a JVM compile the path of a lock before the fault.
const serviceWarmup = 3 * time.Second

// runService runs a scenario's steps under the service's traffic, on its network.
func (t *trial) runService(ctx context.Context, steps step) error {
	s := t.cell.plan.Service
	rtt := func(ns int64) env.RouteState { return env.RouteState{Delay: time.Duration(ns / 2)} }
	if err := sequence(
		network(rtt(s.ReplicaRTTNS), replicas, primary),
		network(rtt(s.ClientRTTNS), union(firstClient, secondClient), lockNodes),
	)(ctx, t); err != nil {
		return err
	}
	warmup := serviceWarmup
	// An outage can end a lease that is renewed every third of its TTL, however old the lock is.
	if t.cell.path.Renews() && t.cell.ttl()*2/3 < t.cell.downAfter+2*topology.SettleTimeout {
		warmup = max(warmup, s.LongestHold())
	}
	warmup += rand.N(time.Second) // or the fault would always meet the same kind of order
	return t.underLoad(ctx, t.traffic.StartService(ctx, t.cell.service), sequence(wait(warmup), steps))
}

// awaitBothClients lets the load run until both clients get locks again, and a second longer.
// If one gets none, the result says that the outage is open.
func awaitBothClients(ctx context.Context, t *trial) error {
	since := t.clock.Now()
	_ = poll.Until(ctx, 2*topology.SettleTimeout, func() error {
		if !t.traffic.Clients[0].GrantedSince(since) || !t.traffic.Clients[1].GrantedSince(since) {
			return errors.New("no grant")
		}
		return nil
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
