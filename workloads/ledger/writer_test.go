package ledger

import (
	"context"
	"testing"
	"time"
)

// One refused write replaces the whole pool, whichever way a guard uses its connection.
func TestReadOnly_DropsConnections(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		readOnly := "SET SESSION TRANSACTION READ ONLY"
		if f.server == postgresServer {
			readOnly = "SET default_transaction_read_only = on"
		}
		const size = 4
		d := f.open(t, f.dsn, size, f.admin.Watch())
		for i, guard := range []Guard{d.Plain(), d.Token(), d.Claim(time.Minute), d.RowLock(), d.Marker()} {
			var release []func() error
			for range size {
				conn, err := d.pool.Conn(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if _, err := conn.ExecContext(t.Context(), readOnly); err != nil {
					t.Fatal(err)
				}
				release = append(release, conn.Close)
			}
			for _, f := range release {
				_ = f()
			}
			job := func() error {
				o, err := guard.Read(t.Context(), int64(i+1), 1)
				if err == nil {
					_, err = guard.Charge(t.Context(), o, 1)
				}
				return err
			}
			if err := job(); Kind(err) != "ledger-read-only" {
				t.Errorf("guard %d: got %v, want a refusal", i, err)
			}
			if err := job(); err != nil {
				t.Errorf("guard %d: the next job got %v, want success", i, err)
			}
			if got := f.admin.Failover(t.Context()); got.RefusedAt.IsZero() || got.From == "" || got.From != got.To {
				t.Errorf("guard %d: got %+v, want a refusal by the same writer", i, got)
			}
		}
	})
}

// The user is an administrator, whom the server itself would not stop.
func TestReadOnly_AfterTheTablesWereCreated(t *testing.T) {
	f := newFixture(t, mysqlServer)
	f.mustExec(t, "SET GLOBAL read_only = 1")
	defer f.mustExec(t, "SET GLOBAL read_only = 0")
	seed := func(ctx context.Context) error { return f.admin.Seed(ctx, 1<<40, 1) }
	for name, write := range map[string]func(context.Context) error{"Seed": seed, "Drop": f.admin.Drop} {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond) // both wait for a new primary
		defer cancel()
		if write(ctx) == nil {
			t.Errorf("%s succeeded, want an error", name)
		}
	}
}
