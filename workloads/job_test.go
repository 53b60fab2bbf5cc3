package workloads

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/ledger"
)

// The first job's lease ends during its payment, and a second job takes the same order.
func TestJob_EachGuardAfterLostLock(t *testing.T) {
	stack := processtest.Start(t, env.Spec{Ledger: true, RelaxedLedger: true})
	tables, err := ledger.CreateTables(t.Context(), stack.Ledger, "job_")
	if err != nil {
		t.Fatal(err)
	}
	defer tables.Close()
	if err := tables.Seed(t.Context(), 0, len(Guards())); err != nil {
		t.Fatal(err)
	}
	for i, guard := range Guards() {
		order, key := int64(i), fmt.Sprint("job:", i)
		settings := Settings{Prefix: "job:", Tables: "job_", Ledger: true, Workers: 4}
		session, err := mustFind(t, "setnx:guard="+guard.Name).Open(t.Context(), stack, settings)
		if err != nil {
			t.Fatal(err)
		}
		defer session.Close()
		second := Job{Locker: session.Locker, Guard: session.Guard, TTL: time.Minute}
		secondPaid, secondDone := make(chan bool, 1), make(chan error, 1)
		second.Pay = func(context.Context, ledger.Order) error { secondPaid <- true; return nil }
		first := second
		first.Pay = func(ctx context.Context, _ ledger.Order) error {
			_, err := session.redis.Remove(ctx, []string{key})
			go func() { secondDone <- second.Do(t.Context(), key, order) }()
			if guard.HoldsTransaction {
				time.Sleep(200 * time.Millisecond) // the second job waits for this one, and never gets to pay
			} else {
				err = errors.Join(err, <-secondDone)
			}
			return err
		}
		if err := first.Do(t.Context(), key, order); err == nil {
			t.Errorf("%s: the first job got no error, want a lost lock", guard.Name)
		}
		if guard.HoldsTransaction {
			if err := <-secondDone; err != nil {
				t.Errorf("%s: the second job: %v", guard.Name, err)
			}
		}
		wantCharges := int64(1)
		if guard.Name == "none" {
			wantCharges = 2
		}
		audit, err := tables.Audit(t.Context(), order, 1)
		if paid := len(secondPaid) > 0; err != nil || audit.Charges != wantCharges || paid == guard.HoldsTransaction {
			t.Errorf("%s: %d charges, %v, the second job paid: %v; want %d and %v",
				guard.Name, audit.Charges, err, paid, wantCharges, !guard.HoldsTransaction)
		}
	}
}
