package failover

import (
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/results"
)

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
			if n := o.trial.Events[results.RecordedTwice]; n != duplicates || late == 0 {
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
