package ledger

import (
	"context"
	"testing"
)

// markerFallback returns what Marker does after it has lost its transaction.
func (d *DB) markerFallback() Guard { return d.Marker().(txGuard).guard }

// A second reader blocks until the first cancels its job or charges the order.
func TestTxGuard_HeldUntilJobEnds(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for i, c := range []struct {
			guard   Guard
			blocked string // statement
		}{{f.RowLock(), "SELECT paid"}, {f.Marker(), "INSERT"}} {
			id := int64(i + 1)
			read := func() <-chan Order {
				done := make(chan Order, 1)
				go func() {
					o, err := c.guard.Read(t.Context(), id, 0)
					if err != nil {
						t.Error(err)
					}
					done <- o
				}()
				f.awaitStatements(t, c.blocked, 1)
				return done
			}
			job, cancel := context.WithCancel(t.Context())
			defer cancel()
			if _, err := c.guard.Read(job, id, 0); err != nil {
				t.Fatal(err)
			}
			second := read()
			cancel()
			o := <-second
			third := read()
			mustCharge(t, c.guard, o, 0, Charged)
			if paid := (<-third).Paid; o.Paid || !paid {
				t.Errorf("%s: read as paid before the charge: %v, after it: %v; want false, true", c.blocked, o.Paid, paid)
			}
		}
	})
}
