package ledger

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"
)

// fixture holds seeded tables on a real server, and a pool to them.
type fixture struct {
	*DB
	*server
	dsn, prefix string
	admin       *Tables
}

// orders is the number of orders in a fixture. IDs start at 1.
const orders = 100

func newFixture(t *testing.T, s *server) *fixture {
	t.Helper()
	s.start(t)
	f := &fixture{server: s, dsn: s.url.String(), prefix: fmt.Sprintf("t%016x_", newID())}
	var err error
	if f.admin, err = CreateTables(t.Context(), f.dsn, f.prefix); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := f.admin.Drop(context.Background()); err != nil {
			t.Error(err)
		}
	})
	if err := f.admin.Seed(t.Context(), 1, orders); err != nil {
		t.Fatal(err)
	}
	f.DB = f.open(t, f.dsn, 4)
	return f
}

// open opens another pool on the fixture's tables.
func (f *fixture) open(t *testing.T, dsn string, size int, options ...Option) *DB {
	t.Helper()
	d, err := Open(t.Context(), dsn, f.prefix, size, options...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { d.Close() })
	if err := d.Fill(t.Context()); err != nil {
		t.Fatal(err)
	}
	return d
}

func (f *fixture) audit(t *testing.T) Audit {
	t.Helper()
	a, err := f.admin.Audit(t.Context(), 1, orders)
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// count runs a query that returns one number.
func (f *fixture) count(t *testing.T, query string, args ...any) int {
	t.Helper()
	var n int
	if err := f.admin.pool.QueryRowContext(t.Context(), f.dialect.bind(query), args...).Scan(&n); err != nil {
		t.Fatal(err)
	}
	return n
}

func mustRead(t *testing.T, g Guard, order int64, token uint64) Order {
	t.Helper()
	o, err := g.Read(t.Context(), order, token)
	if err != nil {
		t.Fatalf("Read(%d, %d): %v", order, token, err)
	}
	return o
}

func mustCharge(t *testing.T, g Guard, o Order, token uint64, want Outcome) {
	t.Helper()
	got, err := g.Charge(t.Context(), o, token)
	if err != nil {
		t.Fatalf("Charge(%d, %d): %v", o.ID, token, err)
	}
	if got != want {
		t.Fatalf("Charge(%d, %d) = %v, want %v", o.ID, token, got, want)
	}
}

// guardCases lists every guard, with what the tests expect of it.
var guardCases = map[string]struct {
	open         func(*DB) Guard
	roundTrips   int  // of Read and Charge, as documented
	uniqueIndex  bool // its charges go into the table with the unique index
	rejectsStale bool // it rejects a charge if another job has changed the account since the read
}{
	"none":        {open: (*DB).Plain, roundTrips: 1 + 4},
	"conditional": {open: (*DB).Conditional, roundTrips: 1 + 4},
	"unique key":  {open: (*DB).UniqueKey, roundTrips: 1 + 4, uniqueIndex: true},
	"marker":      {open: (*DB).Marker, roundTrips: 1 + 5},
	"claim":       {open: func(d *DB) Guard { return d.Claim(time.Hour) }, roundTrips: 2 + 4},
	"token":       {open: (*DB).Token, roundTrips: 2 + 4, rejectsStale: true},
	"combined":    {open: (*DB).Combined, roundTrips: 2 + 4, uniqueIndex: true, rejectsStale: true},
	"version":     {open: (*DB).Version, roundTrips: 1 + 4, rejectsStale: true},
	"row lock":    {open: (*DB).RowLock, roundTrips: 2 + 3},
}

func guards(d *DB) map[string]Guard {
	all := map[string]Guard{}
	for name, c := range guardCases {
		all[name] = c.open(d)
	}
	return all
}

func TestGuards_ChargeOnce(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		id := int64(0)
		for name, g := range guards(f.DB) {
			id++
			token, err := f.Mint(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			o := mustRead(t, g, id, token)
			if o.ID != id || o.Paid || o.version != 0 {
				t.Errorf("%s: read %+v, want an unpaid order %d of version 0", name, o, id)
			}
			mustCharge(t, g, o, token, Charged)
			o = mustRead(t, g, id, token+1000)
			if !o.Paid {
				t.Errorf("%s: read %+v after the charge, want a paid order", name, o)
			}
			o = mustRead(t, f.Plain(), id, 0)
			if o.version != 1 {
				t.Errorf("%s: version %d after the charge, want 1", name, o.version)
			}
			table := f.tables.charges
			if guardCases[name].uniqueIndex {
				table = f.tables.uniqueCharges
			}
			if got := f.count(t, "SELECT token FROM "+table+" WHERE order_id = ?", id); got != int(token) {
				t.Errorf("%s: charged with token %d, want %d", name, got, token)
			}
		}
		if got, want := f.audit(t), (Audit{Orders: id, Charges: id}); got != want {
			t.Errorf("audit %+v, want %+v", got, want)
		}
	})
}

func (f *fixture) mustExec(t *testing.T, format string, args ...any) {
	t.Helper()
	if err := f.admin.exec(t.Context(), fmt.Sprintf(format, args...)); err != nil {
		t.Fatal(err)
	}
}

// checkMessage requires a one-line error that contains want and no password.
func checkMessage(t *testing.T, err error, want string) {
	t.Helper()
	if got := fmt.Sprint(err); !strings.Contains(got, want) || strings.Contains(got, "\n") ||
		strings.Contains(got, "secret") {
		t.Errorf("got error %q, want one line with %q and no password", got, want)
	}
}
