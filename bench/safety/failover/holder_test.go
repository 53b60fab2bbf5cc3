package failover

import (
	"strings"
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results/safety"
	"lockcost/workloads"
)

// WAITAOF takes up to a second on an idle replica. Both clients must still get all their
// locks.
func TestHolder_WaitAOF(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	envtest.Weekly(t)
	common := newShared(t, processtest.NewestRedis().Program(t)) // the installed one may lack WAITAOF
	for _, scenario := range []string{"paused-holder:before-read", "eviction"} {
		o := mustRun(t, newCell(t, scenario, "waitaof"), common)
		if o.trial.Granted+o.count(history.Held) < 2*holderOrders || o.count(history.Unreplicated) > 0 {
			t.Errorf("%s: got %d grants and %d unreplicated locks, want an answer for all %d orders per client",
				scenario, o.trial.Granted, o.count(history.Unreplicated), holderOrders)
		}
	}
	mustRun(t, newCell(t, "delayed-write", "waitaof"), common).expect(t, lateCharge)
}

func TestHolder_NoLocks(t *testing.T) {
	ended := func(result string) history.Op { return history.Op{Acquire: history.Step{Result: result}} }
	err := noLocksError([]history.Op{ended(history.Unreplicated), ended("redis-timeout"), ended(history.Unreplicated)})
	if want := "1 redis-timeout, 2 unreplicated"; !strings.HasSuffix(err.Error(), want) {
		t.Errorf("got %q, want the suffix %q", err, want)
	}
}

// No lease can stop a write that is already in flight, and every guard can.
func TestDelayedWrite_EveryPath(t *testing.T) {
	envtest.Long(t)
	envtest.Weekly(t)
	var all []trialSpec
	for _, label := range []string{
		"setnx:guard=claim", "watchdog:notify=yes", "idempotent:key=marker", "fencing:token=ledger", "fencing:token=etcd",
		"etcd:guard=token", "zookeeper:guard=token",
	} {
		all = append(all, trialSpec{"delayed-write", label})
	}
	for _, path := range workloads.All() {
		if !path.Synced() { // the installed Redis may lack WAITAOF
			all = append(all, trialSpec{"delayed-write", path.Name})
		}
	}
	for w, o := range runTrials(t, all...) {
		t.Run(w.path, func(t *testing.T) {
			path := findPath(t, w.path)
			// A transaction's row lock lasts as long as its connection, and the provider pays once for each key.
			paysOnce := path.Guard().HoldsTransaction || path.SendsProviderKey()
			o.expect(t, events{
				safety.RecordedTwice: !path.Guarded(),
				safety.ChargedTwice:  !paysOnce,
				safety.LostCharge:    none,
			})
		})
	}
}

// A holder is paused beyond its TTL while another client does its job. With fencing tokens
// its late steps are rejected; without, each late write is a duplicate charge.
func TestPausedHolder_LateSteps(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	const read, write = "paused-holder:before-read", "paused-holder:between-read-and-write"
	outcomes := map[trialSpec]string{ // result of the holder's first step after the pause
		{write, "fencing"}:    history.Stale,
		{write, "combined"}:   history.Stale,
		{write, "setnx"}:      history.Charged,
		{write, "setnx-wait"}: history.Charged,
		{read, "fencing"}:     history.Stale,
		{read, "setnx"}:       history.Paid,
	}
	var all []trialSpec
	for w := range outcomes {
		all = append(all, w)
	}
	for w, o := range runTrials(t, all...) {
		t.Run(w.scenario+" "+w.path, func(t *testing.T) {
			late, duplicates := 0, int64(0)
			for order, holder := range grantsOf(o.ops.Ops, env.Clients[0]) {
				other, ok := grantsOf(o.ops.Ops, env.Clients[1])[order]
				if !ok || other.Charge == nil || other.Charge.Result != history.Charged {
					t.Errorf("order %d: second client got %+v, want a charge", order, other)
					continue
				}
				late++
				step := holder.Charge
				if w.scenario == read {
					step = holder.Read
				}
				if step == nil || step.Result != outcomes[w] || step.InvokedNS < other.Charge.ReturnedNS {
					t.Errorf("order %d: the holder's late step %+v after %+v, want %s", order, step, other.Charge, outcomes[w])
				}
				if holder.Release == nil || holder.Release.Result != history.Lost {
					t.Errorf("order %d: the holder released %+v, want lost", order, holder.Release)
				}
				if step != nil && step.Result == history.Charged {
					duplicates++
				}
			}
			if n := o.trial.Events[safety.RecordedTwice]; n != duplicates || late == 0 {
				t.Errorf("got %d duplicate charges, want %d of %d late holders", n, duplicates, late)
			}
		})
	}
}

// grantsOf returns a client's granted operations, by order.
func grantsOf(ops []history.Op, client string) map[int64]history.Op {
	byOrder := map[int64]history.Op{}
	for _, op := range ops {
		if op.Client == client && op.Acquire.Result == history.Granted {
			byOrder[op.Order] = op
		}
	}
	return byOrder
}
