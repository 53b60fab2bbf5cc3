package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/workloads/pool"
)

// beginOther executes statement in a new transaction on a separate connection.
func (f *fixture) beginOther(t *testing.T, statement string, args ...any) *sql.Tx {
	t.Helper()
	p := f.open(t, f.dsn, 1).pool
	tx, err := p.BeginTx(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tx.Rollback() })
	if _, err := tx.ExecContext(t.Context(), f.dialect.bind(statement), args...); err != nil {
		t.Fatal(err)
	}
	return tx
}

// lockRow locks the order's row in a separate transaction.
func (f *fixture) lockRow(t *testing.T, order int64) *sql.Tx {
	t.Helper()
	return f.beginOther(t, "SELECT id FROM "+f.tables.orders+" WHERE id = ? FOR UPDATE", order)
}

// awaitStatements waits until n connections are executing a statement that starts with
// text, and returns their IDs.
func (f *fixture) awaitStatements(t *testing.T, text string, n int) []int64 {
	t.Helper()
	var ids []int64
	envtest.Eventually(t, text+" statements", func() error {
		rows, err := f.admin.pool.QueryContext(t.Context(), f.dialect.bind(f.running), text+"%")
		if err != nil {
			t.Fatal(err)
		}
		ids = nil
		for rows.Next() {
			var id int64
			if err := rows.Scan(&id); err != nil {
				t.Fatal(err)
			}
			ids = append(ids, id)
		}
		if len(ids) != n {
			return fmt.Errorf("%d are running, want %d", len(ids), n)
		}
		return rows.Err()
	})
	return ids
}

type result struct {
	outcome Outcome
	err     error
}

func chargeAsync(ctx context.Context, g Guard, o Order) <-chan result {
	done := make(chan result, 1)
	go func() {
		outcome, err := g.Charge(ctx, o, 0)
		done <- result{outcome, err}
	}()
	return done
}

func TestCharge_KilledInTransaction(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		lock := f.lockRow(t, 1)
		done := chargeAsync(t.Context(), f.markerFallback(), mustRead(t, f.markerFallback(), 1, 0))
		killed := int64(0)
		for range 1 + maxReconnects { // the retry is killed too
			id := killed
			for id == killed { // a killed connection is listed until it has ended
				id = f.awaitStatements(t, "UPDATE", 1)[0] // its marker is inserted
			}
			killed = id
			f.mustExec(t, f.kill, id)
		}
		if r := <-done; Kind(r.err) != "ledger-connection" {
			t.Errorf("%v, %v (%s), want a lost connection", r.outcome, r.err, Kind(r.err))
		}
		_ = lock.Rollback()
		if n := f.count(t, "SELECT COUNT(*) FROM "+f.tables.markers); n != 0 {
			t.Errorf("%d markers without a charge", n)
		}
		mustCharge(t, f.markerFallback(), mustRead(t, f.markerFallback(), 1, 0), 0, Charged)
	})
}

// Dead idle connections are replaced without using up an operation's retries.
func TestCharge_IdleConnectionsKilled(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		var mu sync.Mutex
		var ids []int64
		server := pool.Server{Name: "the ledger"}
		err := pool.Fill(t.Context(), server, f.PoolSize(), func(ctx context.Context) (func(), error) {
			c, err := f.pool.Conn(ctx)
			if err != nil {
				return nil, err
			}
			mu.Lock()
			defer mu.Unlock()
			ids = append(ids, 0)
			return func() { c.Close() }, c.QueryRowContext(ctx, f.connectionID).Scan(&ids[len(ids)-1])
		})
		if err != nil {
			t.Fatal(err)
		}
		for _, id := range ids {
			f.mustExec(t, f.kill, id)
		}
		mustCharge(t, f.Token(), mustRead(t, f.Token(), 1, 7), 7, Charged)
	})
}

// Two inserts that wait for a marker both get a shared lock when it is rolled back, and
// then deadlock in InnoDB. The victim must retry, not report a duplicate.
func TestCharge_DeadlockIsRetried(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.markerFallback()
		for id := int64(1); id <= 10; id++ {
			first := f.beginOther(t, "INSERT INTO "+f.tables.markers+" (order_id) VALUES (?)", id)
			a := chargeAsync(t.Context(), g, mustRead(t, g, id, 0))
			b := chargeAsync(t.Context(), g, mustRead(t, g, id, 0))
			f.awaitStatements(t, "INSERT", 2)
			_ = first.Rollback()
			counts := make(map[Outcome]int)
			for _, r := range []result{<-a, <-b} {
				if r.err != nil {
					t.Fatal(r.err)
				}
				counts[r.outcome]++
			}
			if counts[Charged] != 1 || counts[Duplicate] != 1 {
				t.Errorf("order %d: %v, want one charged and one duplicate", id, counts)
			}
		}
		const deadlocks = "SELECT count FROM information_schema.innodb_metrics WHERE name = 'lock_deadlocks'"
		if f.server == mysqlServer && f.count(t, deadlocks) == 0 {
			t.Error("got no deadlock, want at least one")
		}
	})
}

// A lock wait timeout is not a duplicate: the other transaction may still roll back.
func TestCharge_LockWaitTimeout(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		g := f.open(t, f.dsnWith(f.lockTimeout), 1).markerFallback()
		for id, other := range []*sql.Tx{
			f.lockRow(t, 1),
			f.beginOther(t, "INSERT INTO "+f.tables.markers+" (order_id) VALUES (2)"),
		} {
			o := mustRead(t, g, int64(id+1), 0)
			outcome, err := g.Charge(t.Context(), o, 0)
			if Kind(err) != "ledger-lock-timeout" || !IsTimeout(err) {
				t.Errorf("order %d: %v, %v (%s), want a lock timeout", o.ID, outcome, err, Kind(err))
			}
			_ = other.Rollback()
			mustCharge(t, g, o, 0, Charged) // the failed attempt left no marker
		}
	})
}

func TestCharge_Deadline(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		o := mustRead(t, f.markerFallback(), 1, 0)
		lock := f.lockRow(t, 1)
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		defer cancel()
		r := <-chargeAsync(ctx, f.markerFallback(), o)
		if Kind(r.err) != "ledger-timeout" {
			t.Errorf("%v, %v (%s), want a timeout", r.outcome, r.err, Kind(r.err))
		}
		_ = lock.Rollback()
		mustCharge(t, f.markerFallback(), o, 0, Charged)
	})
}

// Charge resolves an in-flight COMMIT even after its context is canceled.
func TestCharge_CanceledDuringCommit(t *testing.T) {
	f := newFixture(t, mysqlServer)
	o := mustRead(t, f.Plain(), 1, 0)
	backup := f.backup(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	done := chargeAsync(ctx, f.Plain(), o)
	f.awaitStatements(t, "COMMIT", 1)
	cancel()
	f.awaitStatements(t, "SELECT id FROM "+f.tables.orders, 1) // reads back
	if _, err := backup.ExecContext(t.Context(), "BACKUP STAGE END"); err != nil {
		t.Fatal(err)
	}
	if r := <-done; r.err != nil || r.outcome != Charged {
		t.Errorf("%v, %v, want charged", r.outcome, r.err)
	}
	if got, want := f.audit(t), (Audit{Orders: 1, Charges: 1}); got != want {
		t.Errorf("audit %+v, want %+v", got, want)
	}
}

func TestResolve_WaitsForPendingTransaction(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for order, end := range map[int64]func(*sql.Tx) error{1: (*sql.Tx).Commit, 2: (*sql.Tx).Rollback} {
			c := guard{db: f.DB}.charge(Order{ID: order}, 0)
			pending := f.beginOther(t, f.dialect.bind(c.updates[0].query), c.updates[0].args...)
			insert := f.dialect.bind("INSERT INTO " + f.tables.charges + " (order_id, attempt, token) VALUES (?, ?, 0)")
			if _, err := pending.ExecContext(t.Context(), insert, order, c.attempt); err != nil {
				t.Fatal(err)
			}
			type answer struct {
				charged bool
				err     error
			}
			done := make(chan answer, 1)
			go func() {
				charged, err := f.resolve(t.Context(), c)
				done <- answer{charged, err}
			}()
			f.awaitStatements(t, "SELECT id FROM "+f.tables.orders, 1)
			if err := end(pending); err != nil {
				t.Fatal(err)
			}
			if got, want := <-done, (answer{charged: order == 1}); got != want {
				t.Errorf("order %d: %+v, want %+v", order, got, want)
			}
		}
	})
}

// backup blocks all commits until BACKUP STAGE END is sent on the returned connection.
func (f *fixture) backup(t *testing.T) *sql.Conn {
	t.Helper()
	p := f.open(t, f.dsn, 1).pool
	c, err := p.Conn(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	var version string
	if err := c.QueryRowContext(t.Context(), "SELECT VERSION()").Scan(&version); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(version, "MariaDB") {
		t.Skip("only MariaDB can block commits alone")
	}
	for _, stage := range []string{"START", "BLOCK_COMMIT"} {
		if _, err := c.ExecContext(t.Context(), "BACKUP STAGE "+stage); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func TestRead_TracesPoolWait(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		f.DB = f.open(t, f.dsn, 1)
		var trace pool.Trace
		ctx := pool.WithTrace(t.Context(), &trace)
		mustRead(t, f.Plain(), 1, 0)
		if _, err := f.Plain().Read(ctx, 1, 0); err != nil || trace.Wait != 0 {
			t.Errorf("idle pool: got %v after waiting %v, want no error and no wait", err, trace.Wait)
		}
		lock := f.lockRow(t, 1)
		done := chargeAsync(t.Context(), f.Plain(), Order{ID: 1})
		f.awaitStatements(t, "UPDATE", 1)
		short, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
		defer cancel()
		_, err := f.Plain().Read(short, 2, 0)
		if Kind(err) != "ledger-pool-timeout" || !IsTimeout(err) || trace.Wait == 0 {
			t.Errorf("exhausted pool: got %v (%s) after waiting %v, want a pool timeout", err, Kind(err), trace.Wait)
		}
		_ = lock.Rollback()
		if r := <-done; r.err != nil {
			t.Error(r.err)
		}
	})
}
