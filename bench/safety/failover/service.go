package failover

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/bench/safety/internal/topology"
	"lockcost/env"
	"lockcost/env/poll"
	"lockcost/results/safety"
)

// ServiceScenarios returns the scenarios for a plan with a Service: a crash and a planned failover. They measure the
// durations from which `lockcost review` estimates the harm of a failover (see assessment.FailoverTimes).
func ServiceScenarios() []Scenario {
	needs := Needs{Replicas: 1, Network: true, ClientProxies: true}
	return []Scenario{
		{
			Name: "service-crash", Class: safety.ClassCrash, Needs: needs, MaxTrials: 2,
			Summary: "the primary is lost with all data in flight to its replicas",
			Fault:   []step{network(reset, replicas, primary), kill(primary)},
			After:   []step{awaitWrite(replicas), awaitAnnouncement, awaitBothClients},
		},
		{
			Name: "service-failover", Class: safety.ClassPlannedFailover, Needs: needs,
			Summary: "SENTINEL FAILOVER",
			Fault:   []step{sentinelFailover()},
			After:   []step{awaitWrite(replicas), timeSwitch},
		},
	}
}

// ProbeTraffic returns the traffic with which to time a failover for a user's service. Its payments are short,
// and half of its orders are requested twice. The higher the rate, the more precise the times.
func ProbeTraffic(service safety.Traffic, rate float64) safety.Traffic {
	hold := min(service.HoldNS, int64(100*time.Millisecond))
	return safety.Traffic{
		RatePerS: rate, HoldNS: hold, DuplicateRatio: 0.5, DuplicateGapNS: min(service.DuplicateGapNS, hold/2),
	}
}

// awaitBothClients lets the load run until both clients get locks again, and then for one more second. If a
// client gets none, it gives up without an error, and the result shows whether the outage had ended.
func awaitBothClients(ctx context.Context, t *trial) error {
	since := t.clock.Now()
	_ = poll.Until(ctx, 2*topology.SettleTimeout, func() error {
		granted := t.traffic.Clients[0].GrantedSince(since) && t.traffic.Clients[1].GrantedSince(since)
		return experiment.ErrorIf(!granted, "no grant")
	})
	return poll.Sleep(ctx, time.Second)
}

// timeSwitch measures for how long after a promotion the old primary still grants locks (safety.OldPrimary), and for
// how long duplicate requests are both paid (safety.Split). It must begin right after the promotion, before any client
// can know of it. From then on, a lock that the new primary has not written was granted by the old one.
func timeSwitch(ctx context.Context, t *trial) error {
	promotion := t.evidence.FirstWriteNS
	if promotion == 0 {
		return inconclusive("no replica was promoted")
	}
	written, stop, err := t.watchNewPrimary(ctx)
	if err != nil {
		return err
	}
	defer stop()
	grants := func(ops []history.Op) (old, current []history.Op) {
		for _, op := range ops {
			if op.Acquire.Result != history.Granted || op.Acquire.ReturnedNS < promotion {
				continue
			}
			if _, ok := written.Load(op.Order); ok {
				current = append(current, op)
			} else {
				old = append(old, op)
			}
		}
		return old, current
	}
	// Some libraries lock on the old primary until it is demoted.
	err = poll.Until(ctx, topology.SettleTimeout+topology.RecoveryTimeout, func() error {
		_, current := grants(t.traffic.History())
		both := slices.ContainsFunc(current, func(op history.Op) bool { return op.Client != current[0].Client })
		return experiment.ErrorIf(!both, "a client got no lock from the new primary")
	})
	if err != nil {
		return inconclusive("%v", err)
	}
	if err := poll.Sleep(ctx, time.Second); err != nil {
		return err
	}
	ops := t.traffic.History()
	if err := poll.Sleep(ctx, 300*time.Millisecond); err != nil { // let the last keyspace notifications arrive
		return err
	}
	old, _ := grants(ops)
	t.evidence.Trial.Times = t.switchTimes(old, ops)
	return nil
}

// switchTimes computes the times of timeSwitch by counting orders and dividing by their rate. old holds the
// grants of the old primary, and all holds every operation.
//
// OldPrimary uses only the orders that were requested once, because a second request may write the order's lock
// on the new primary and so hide that the old one granted it. Split uses the orders that were paid twice. It is
// not derived from the moments when the two clients switched, because a library that stalls during the failover
// then sends its requests in bursts.
func (t *trial) switchTimes(old, all []history.Op) map[safety.Timing]int64 {
	service := t.cell.service
	first, _ := t.traffic.Orders()
	window := func(orders int, share float64) int64 {
		if share == 0 {
			return 0
		}
		return int64(float64(orders) / (service.RatePerS * share) * float64(time.Second))
	}
	old = slices.DeleteFunc(old, func(op history.Op) bool { return service.Duplicated(op.Order - first) })
	payments := map[int64]int64{}
	for _, op := range all {
		if op.Pay != nil && !op.Pay.Skipped {
			payments[op.Order]++
		}
	}
	return map[safety.Timing]int64{
		safety.OldPrimary: window(len(old), 1-service.DuplicateRatio),
		safety.Split:      window(int(history.Duplicates(payments)), service.DuplicateRatio),
	}
}

// watchNewPrimary collects the orders whose locks the promoted replica writes, until stop is called.
func (t *trial) watchNewPrimary(ctx context.Context) (orders *sync.Map, stop func(), err error) {
	i := slices.IndexFunc(replicas(t), func(node string) bool {
		info, err := env.ReadInfo(ctx, t.servers.Redis(node), "replication")
		return err == nil && info["role"] == "master"
	})
	if i < 0 {
		return nil, nil, inconclusive("the promoted replica is not a primary any more")
	}
	server := t.servers.Redis(replicas(t)[i])
	if err := server.ConfigSet(ctx, "notify-keyspace-events", "EA").Err(); err != nil {
		return nil, nil, err
	}
	events := server.PSubscribe(ctx, "__keyevent@*")
	if _, err := events.Receive(ctx); err != nil {
		return nil, nil, errors.Join(err, events.Close())
	}
	orders = new(sync.Map)
	go func() {
		for event := range events.Channel() {
			if order, ok := client.ParseOrder(event.Payload); ok {
				orders.Store(order, true)
			}
		}
	}()
	return orders, func() { _ = events.Close() }, nil
}
