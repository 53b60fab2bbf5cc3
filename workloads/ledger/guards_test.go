package ledger

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"

	"lockcost/env/envtest"
)

// Two holders whose critical sections overlap both read the order as unpaid.
func TestGuards_OverlappingHolders(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for base, d := range map[int64]*DB{0: f.DB, 10: f.open(t, f.dsnWith(f.variant), 2)} {
			overlap(t, d.Plain(), base+1, Charged, Charged)
			overlap(t, d.Token(), base+2, Stale, Charged)
			overlap(t, d.markerFallback(), base+3, Charged, Duplicate)
			overlap(t, d.Version(), base+4, Charged, Stale)
			overlap(t, d.Combined(), base+5, Stale, Charged)
			overlap(t, d.Conditional(), base+6, Charged, Duplicate)
			overlap(t, d.UniqueKey(), base+7, Charged, Duplicate)
		}
		if got, want := f.audit(t), (Audit{Orders: 14, Charges: 16, Duplicated: 2}); got != want {
			t.Errorf("audit %+v, want %+v", got, want)
		}
	})
}

func overlap(t *testing.T, g Guard, order int64, first, second Outcome) {
	t.Helper()
	a := mustRead(t, g, order, 7)
	b := mustRead(t, g, order, 8)
	if a.Paid || b.Paid {
		t.Fatalf("order %d read as paid before any charge", order)
	}
	mustCharge(t, g, a, 7, first)
	mustCharge(t, g, b, 8, second)
}

func TestToken_StrictlyGreater(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.Token()
		held := mustRead(t, g, 1, 7)
		for _, token := range []uint64{1, 6, 7} {
			if _, err := g.Read(t.Context(), 1, token); !errors.Is(err, ErrStale) {
				t.Errorf("Read with token %d after 7: %v, want ErrStale", token, err)
			}
		}
		mustCharge(t, g, held, 7, Charged) // the rejected reads changed nothing
		if o := mustRead(t, g, 1, 1<<62+5); !o.Paid {
			t.Error("a greater token reads the order as unpaid after the charge")
		}
		if _, err := g.Read(t.Context(), 1, 1<<62+4); !errors.Is(err, ErrStale) {
			t.Errorf("token beyond float64 precision: %v, want ErrStale", err)
		}
	})
}

// A token only orders the holders. The second one charges again unless it checks Paid.
func TestToken_SuccessiveHolders(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.Token()
		mustCharge(t, g, mustRead(t, g, 1, 7), 7, Charged)
		paid := mustRead(t, g, 1, 8)
		if !paid.Paid {
			t.Error("the second holder reads the order as unpaid, want paid")
		}
		mustCharge(t, g, paid, 8, Charged)
		if got := f.audit(t).Duplicated; got != 1 {
			t.Errorf("got %d orders charged twice, want 1", got)
		}
	})
}

// ON DUPLICATE KEY UPDATE cannot replace the marker's plain INSERT. It raises no error for a
// repeat, and with clientFoundRows it also reports the same number of rows.
func TestMarker_OnDuplicateKeyUpdate(t *testing.T) {
	for dsnParameter, want := range map[string][2]int64{"clientFoundRows=false": {1, 0}, "clientFoundRows=true": {1, 1}} {
		f := newFixture(t, mysqlServer)
		db, err := sql.Open("mysql", fmt.Sprintf("%s@tcp(%s)%s?%s", f.url.User, f.url.Host, f.url.Path, dsnParameter))
		if err != nil {
			t.Fatal(err)
		}
		defer db.Close()
		table := f.prefix + "upserts"
		affected := func(statement string) int64 {
			result, err := db.ExecContext(t.Context(), statement)
			if err != nil {
				t.Fatalf("%s: %v", statement, err)
			}
			n, _ := result.RowsAffected() // never fails with this driver
			return n
		}
		affected("CREATE TABLE " + table + " (id BIGINT PRIMARY KEY)")
		upsert := "INSERT INTO " + table + " VALUES (7) ON DUPLICATE KEY UPDATE id = id"
		if got := [2]int64{affected(upsert), affected(upsert)}; got != want {
			t.Errorf("%s: affected rows = %v, want %v", dsnParameter, got, want)
		}
		affected("DROP TABLE " + table)
	}
}

// A counter that a failover rolled back issues the same token again.
func TestToken_Reissued(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		mustRead(t, f.Token(), 1, 3)
		mustCharge(t, f.Token(), Order{ID: 1, holder: newID()}, 3, Stale)
		if got := f.audit(t); got.Charges != 0 {
			t.Errorf("%d charges, want none", got.Charges)
		}
	})
}

func TestToken_Zero(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		if _, err := f.Token().Read(t.Context(), 1, 0); !errors.Is(err, ErrNoToken) {
			t.Errorf("%v, want ErrNoToken", err)
		}
	})
}

func TestGuards_UnknownOrder(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for name, g := range guards(f.DB) {
			_, err := g.Read(t.Context(), orders+1, 5)
			if !errors.Is(err, ErrUnknownOrder) {
				t.Errorf("%s: Read: %v, want ErrUnknownOrder", name, err)
			}
			checkMessage(t, err, "order 101")
		}
		for _, g := range []Guard{f.Plain(), f.markerFallback()} {
			if _, err := g.Charge(t.Context(), Order{ID: orders + 1}, 5); !errors.Is(err, ErrUnknownOrder) {
				t.Errorf("Charge: %v, want ErrUnknownOrder", err)
			}
		}
		if n := f.count(t, "SELECT COUNT(*) FROM "+f.tables.markers); n != 0 {
			t.Errorf("got %d markers after rejected charges, want 0", n)
		}
	})
}

func TestCharge_Concurrent(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		envtest.Weekly(t, "postgres")
		for _, name := range []string{"unique key", "conditional"} {
			t.Run(name, func(t *testing.T) { testConcurrentCharges(t, f.server, name) })
		}
	})
}

func testConcurrentCharges(t *testing.T, s *server, guard string) {
	for _, holders := range []int{2, 3} {
		f := newFixture(t, s)
		g := guards(f.DB)[guard]
		for id := int64(1); id <= orders; id++ {
			counts := concurrently(t, holders, func(int) (Outcome, error) {
				o, err := g.Read(t.Context(), id, 0)
				if err != nil {
					return 0, err
				}
				return g.Charge(t.Context(), o, 0)
			})
			if counts[Charged] != 1 || counts[Duplicate] != holders-1 {
				t.Fatalf("order %d, %d holders: %v, want one charged and the others duplicate", id, holders, counts)
			}
		}
		if got, want := f.audit(t), (Audit{Orders: orders, Charges: orders}); got != want {
			t.Errorf("%d holders: audit %+v, want %+v", holders, got, want)
		}
		if n := f.count(t, "SELECT COUNT(*) FROM "+f.tables.orders+" WHERE version <> 1"); n != 0 {
			t.Errorf("%d holders: rejected charges changed %d orders, want 0", holders, n)
		}
	}
}

// However two holders' steps interleave, an order is charged once.
func TestGuards_StaleHolderRace(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for name, g := range map[string]Guard{"token": f.Token(), "version": f.Version()} {
			first := int64(1)
			if name == "version" {
				first = orders/2 + 1
			}
			for id := first; id < first+orders/2; id++ {
				old := mustRead(t, g, id, 7)
				concurrently(t, 2, func(i int) (Outcome, error) {
					if i == 0 {
						return g.Charge(t.Context(), old, 7)
					}
					o, err := g.Read(t.Context(), id, 8)
					if err != nil || o.Paid {
						return Stale, err
					}
					return g.Charge(t.Context(), o, 8)
				})
			}
		}
		if got, want := f.audit(t), (Audit{Orders: orders, Charges: orders}); got != want {
			t.Errorf("audit %+v, want %+v", got, want)
		}
	})
}

// concurrently runs n holders at once and counts their outcomes.
func concurrently(t *testing.T, n int, holder func(i int) (Outcome, error)) map[Outcome]int {
	t.Helper()
	outcomes, errs := make([]Outcome, n), make([]error, n)
	var wg sync.WaitGroup
	start := make(chan struct{})
	for i := range n {
		wg.Go(func() {
			<-start
			outcomes[i], errs[i] = holder(i)
		})
	}
	close(start)
	wg.Wait()
	counts := make(map[Outcome]int)
	for i := range n {
		if errs[i] != nil {
			t.Fatal(errs[i])
		}
		counts[outcomes[i]]++
	}
	return counts
}

// The commit before the payment is as durable as any other, so it waits for a synchronous standby that is absent.
func TestGuards_FirstCommitWaitsForStandby(t *testing.T) {
	for name, open := range map[string]func(*DB) Guard{
		"token": (*DB).Token,
		"claim": func(d *DB) Guard { return d.Claim(0) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t, postgresServer)
			g := open(f.open(t, f.dsnWith("synchronous_commit=on"), 1)) // the other connections have it off
			setStandbys := func(names string) {
				f.mustExec(t, "ALTER SYSTEM SET synchronous_standby_names = '%s'", names)
				f.mustExec(t, "SELECT pg_reload_conf()")
			}
			ctx, cancel := context.WithCancel(t.Context())
			var reader sync.WaitGroup
			defer reader.Wait()
			defer cancel()
			defer setStandbys("")
			setStandbys("absent")

			// The setting takes effect some time after the reload, so the first reads may not wait yet.
			reader.Go(func() {
				for token := uint64(1); ctx.Err() == nil; token++ {
					if _, err := g.Read(ctx, 1, token); err != nil && ctx.Err() == nil {
						t.Error(err)
						return
					}
				}
			})
			envtest.Eventually(t, "the UPDATE of Read waits for the standby", func() error {
				const waiting = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND query LIKE ?"
				if f.count(t, waiting, "UPDATE "+f.tables.orders+"%") == 0 {
					return errors.New("no commit is waiting")
				}
				return nil
			})
		})
	}
}
