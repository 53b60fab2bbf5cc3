package ledger

import (
	"sync"
	"testing"
)

func TestShareTables_Concurrent(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		const prefix = "shared_"
		const drivers, orders = 4, 2000
		all := make([]*Tables, drivers)
		var wait sync.WaitGroup
		for i := range all {
			wait.Go(func() {
				tables, err := ShareTables(t.Context(), f.dsn, prefix)
				if err != nil {
					t.Error(err)
					return
				}
				all[i] = tables
				if err := tables.Seed(t.Context(), 0, orders); err != nil {
					t.Error(err)
				}
			})
		}
		wait.Wait()
		if t.Failed() {
			return
		}
		late, err := ShareTables(t.Context(), f.dsn, prefix) // joins tables that are already seeded
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, late)
		var n int
		if err := all[0].pool.QueryRow("SELECT COUNT(*) FROM " + all[0].tables.orders +
			" WHERE paid = 0").Scan(&n); err != nil ||
			n != orders {
			t.Errorf("%d orders, want %d: %v", n, orders, err)
		}
		for _, tables := range all {
			if err := tables.Drop(t.Context()); err != nil {
				t.Error(err)
			}
		}
	})
}
