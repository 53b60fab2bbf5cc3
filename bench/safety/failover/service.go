package failover

import (
	"context"
	"math"
	"strings"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/poll"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/bench/safety/internal/topology"
	"lockcost/results"
)

// ServiceScenarios returns the events that a plan with a Service runs its traffic through. They
// measure the times that the formulas of a review need: see analysis.FailoverTimes.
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
			Before:  []step{watchPrimary},
			Fault:   []step{sentinelFailover()},
			After:   []step{awaitWrite(replicas), awaitAnnouncement, awaitOldPrimaryIdle, awaitBothClients, recordSwitch},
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

// keyWatch follows the locks on the first primary, until it is demoted.
type keyWatch struct {
	events *redis.PubSub

	mu      sync.Mutex
	deleted map[int64]int64 // when each order's lock was deleted; math.MaxInt64 while it exists
	lastNS  int64           // of the last event
}

func watchPrimary(ctx context.Context, t *trial) error {
	server := t.servers.Redis(t.servers.Primary())
	if err := server.ConfigSet(ctx, "notify-keyspace-events", "EA").Err(); err != nil {
		return err
	}
	w := &keyWatch{events: server.PSubscribe(ctx, "__keyevent@*"), deleted: map[int64]int64{}}
	t.oldPrimary = w
	if _, err := w.events.Receive(ctx); err != nil {
		return err
	}
	go func() {
		for { // a demotion closes the connection, so the watch sees nothing that is replicated later
			m, err := w.events.ReceiveMessage(ctx)
			if err != nil {
				return
			}
			w.record(m, t.clock.Now())
		}
	}()
	return nil
}

func (w *keyWatch) record(m *redis.Message, ns int64) {
	order, ok := client.ParseOrder(m.Payload)
	if !ok {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.deleted[order], w.lastNS = math.MaxInt64, ns
	if strings.HasSuffix(m.Channel, ":del") {
		w.deleted[order] = ns
	}
}

// granted reports whether a grant came from the first primary. A client that has waited in vain for a
// replica deletes its lock there, and may then get it from the new one.
func (w *keyWatch) granted(op history.Op) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.deleted[op.Order] > op.Acquire.ReturnedNS
}

func (w *keyWatch) last() int64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.lastNS
}

func (w *keyWatch) close() { _ = w.events.Close() }

// awaitOldPrimaryIdle waits until no client uses the old primary. Some libraries do until it is demoted.
func awaitOldPrimaryIdle(ctx context.Context, t *trial) error {
	err := poll.Until(ctx, topology.RecoveryTimeout, func() error {
		return experiment.ErrorIf(t.clock.Since(t.oldPrimary.last()) < time.Second, "clients still use the old primary")
	})
	if err != nil {
		return inconclusive("%v", err)
	}
	return nil
}

// recordSwitch records results.OldPrimary and results.Split.
func recordSwitch(_ context.Context, t *trial) error {
	promotion := t.evidence.FirstWriteNS
	if promotion == 0 {
		return inconclusive("the promotion was not observed")
	}
	lastOld, firstNew := map[string]int64{}, int64(math.MaxInt64)
	for _, op := range t.traffic.History() {
		switch at := op.Acquire.ReturnedNS; {
		case op.Acquire.Result != history.Granted || at < promotion:
		case t.oldPrimary.granted(op):
			lastOld[op.Client] = max(lastOld[op.Client], at)
		default:
			firstNew = min(firstNew, at)
		}
	}
	times := map[results.Timing]int64{results.OldPrimary: 0, results.Split: 0}
	for _, at := range lastOld {
		times[results.OldPrimary] += (at - promotion) / int64(len(t.traffic.Clients))
		times[results.Split] = max(times[results.Split], at-firstNew)
	}
	t.evidence.Trial.Times = times
	return nil
}
