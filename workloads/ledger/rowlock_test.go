package ledger

import (
	"context"
	"testing"
)

// A second reader blocks until the first cancels its job or charges the order.
func TestRowLock_HeldUntilJobEnds(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.RowLock()
		read := func() <-chan Order {
			done := make(chan Order, 1)
			go func() {
				o, err := g.Read(t.Context(), 1, 0)
				if err != nil {
					t.Error(err)
				}
				done <- o
			}()
			f.awaitStatements(t, "SELECT paid", 1)
			return done
		}
		job, cancel := context.WithCancel(t.Context())
		defer cancel()
		if _, err := g.Read(job, 1, 0); err != nil {
			t.Fatal(err)
		}
		second := read()
		cancel()
		o := <-second
		third := read()
		mustCharge(t, g, o, 0, Charged)
		if o.Paid || !(<-third).Paid {
			t.Error("an order was read as paid before it was charged, or as unpaid after it")
		}
	})
}
