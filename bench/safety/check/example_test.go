package check

import (
	"context"
	"database/sql"
	"errors"
	"os/exec"
	"testing"

	"lockcost/env/envtest"
	servers "lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/results"
)

// A review recommends the fixed example's way to make the key. That must also survive a decline together with
// another fault, which no check of the catalog has.
func TestExample_DeclineAndAnotherFault(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	if _, err := exec.LookPath("curl"); err != nil {
		envtest.Missing(t, err)
	}
	p := DefaultPlan()
	p.Dir, p.Start = "examples/go", "FIXED=1 go run ."
	p.Create, p.Charges = "curl -sSf -X POST localhost:$PORT/orders", "curl -sSf localhost:$PORT/orders/$ORDER/charges"
	const pay = "curl -sS localhost:$PORT/orders/$ORDER/pay -d card="
	p.Pay, p.PayOtherCard = pay+"visa", pay+"amex"

	holdSecondCard := func(ctx context.Context, t *trial) error {
		t.declines.Store(false)
		t.replies.shut()
		t.ask(t.holder)
		defer func() { t.card = p.Pay }() // the first card has funds again
		return t.await(ctx, "the other card was not charged", func(l events) bool { return l.payments().any() })
	}
	finish := func(ctx context.Context, t *trial) error {
		t.endFaults()
		return t.awaitIdle(ctx)
	}
	// This is what a failover to a lagging replica leaves of the order.
	loseCommit := func(ctx context.Context, t *trial) error {
		db, err := sql.Open("mysql", t.holder.variables["LOCKCOST_LEDGER"])
		if err != nil {
			return err
		}
		_, unpaid := db.ExecContext(ctx, "UPDATE orders SET paid = FALSE WHERE id = ?", t.order)
		_, unrecorded := db.ExecContext(ctx, "DELETE FROM charges WHERE order_id = ?", t.order)
		return errors.Join(unpaid, unrecorded, db.Close())
	}
	report, err := runChecks(t.Context(), p, []check{
		{name: "paused holder", steps: []step{declineCard, holdSecondCard, pauseHolder, endLeases, takeOver, resumeHolder}},
		{name: "ledger failover", steps: []step{declineCard, holdSecondCard, finish, loseCommit}},
	}, servers.Provider{}, silent)
	processtest.SkipIfMissing(t, err)
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range report.Checks {
		if c.Verdict != results.CheckOK || *c.Recorded != 1 {
			t.Errorf("got %+v, want one payment and one record", c)
		}
	}
}
