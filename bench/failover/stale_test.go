package failover

import (
	"testing"

	"lockcost/bench/internal/history"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/results"
)

// What becomes of a holder that stood still beyond its lock's TTL, while
// another did its job: with tokens each of its steps is refused; without, each late write is a second charge, and counted as one.
func TestPausedHolder_LateSteps(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	const read, write = "paused-holder:before-read", "paused-holder:between-read-and-write"
	outcomes := map[trialSpec]string{ // of the holder's first step after the stop
		{write, "fencing"}:    history.Stale,
		{write, "combined"}:   history.Duplicate, // its unique key answers before its token does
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
					t.Errorf("order %d: the other did %+v", order, other)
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
			if n := o.trial.Events[results.DuplicateCharge]; n != duplicates || late == 0 {
				t.Errorf("%d double charges are counted, there were %d, of %d late holders", n, duplicates, late)
			}
		})
	}
}

// grantsOf is what a client did of the orders whose locks it was granted.
func grantsOf(ops []history.Op, client string) map[int64]history.Op {
	byOrder := map[int64]history.Op{}
	for _, op := range ops {
		if op.Client == client && op.Acquire.Result == history.Granted {
			byOrder[op.Order] = op
		}
	}
	return byOrder
}
