package ledger

import (
	"fmt"
	"net/url"
	"strings"
	"testing"
)

func TestCreateTables_Prefix(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		dsn := f.dsn
		for _, prefix := range []string{"", "A_", "a-b", "a`b", "a.b", "ä", strings.Repeat("a", 41)} {
			_, err := CreateTables(t.Context(), dsn, prefix)
			checkMessage(t, err, "prefix")
			_, err = Open(t.Context(), dsn, prefix, 1)
			checkMessage(t, err, "prefix")
		}
		longest := strings.Repeat("9", 40)
		tables, err := CreateTables(t.Context(), dsn, longest)
		if err != nil {
			t.Fatal(err)
		}
		if err := tables.Drop(t.Context()); err != nil {
			t.Fatal(err)
		}
	})
}

func TestCreateTables_AlreadyExist(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		_, err := CreateTables(t.Context(), f.dsn, f.prefix)
		checkMessage(t, err, "already exists")
		mustRead(t, f.Plain(), 1, 0) // still there

		// If only the last table exists, it is kept and the others are dropped again.
		f.mustExec(t, "CREATE TABLE %s_tokens (id INT)", f.prefix)
		_, err = CreateTables(t.Context(), f.dsn, f.prefix+"_")
		checkMessage(t, err, "already exists")
		const query = "SELECT COUNT(*) FROM information_schema.tables WHERE  table_name LIKE ?"
		if n := f.count(t, query, strings.ReplaceAll(f.prefix+"_", "_", `\_`)+"%"); n != 1 {
			t.Errorf("got %d tables, want only the existing one", n)
		}
	})
}

func TestDrop_KeepsOtherTables(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		other, err := CreateTables(t.Context(), f.dsn, f.prefix+"other_") // f's prefix is a prefix of it
		if err != nil {
			t.Fatal(err)
		}
		if err := f.admin.drop(t.Context(), f.tables.all()); err != nil {
			t.Fatal(err)
		}
		if err := other.Seed(t.Context(), 1, 1); err != nil {
			t.Errorf("the other run's tables: %v", err)
		}
		if err := other.Drop(t.Context()); err != nil {
			t.Error(err)
		}
		_, err = Open(t.Context(), f.dsn, f.prefix+"other_", 1)
		checkMessage(t, err, "other_orders")
	})
}

func TestSeed(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		const n = seedRows*seedBatch + seedRows + 1 // two transactions, the second of two statements
		if err := f.admin.Seed(t.Context(), 1000, n); err != nil {
			t.Fatal(err)
		}
		where := " FROM " + f.tables.orders + " WHERE id >= 1000 AND paid = 0 AND version = 0 AND fence = 0"
		if got := f.count(t, "SELECT COUNT(*)"+where); got != n {
			t.Errorf("%d orders, want %d", got, n)
		}
		if got := f.count(t, "SELECT MAX(id)"+where); got != 1000+n-1 {
			t.Errorf("MAX(id) = %d, want %d", got, 1000+n-1)
		}
		if err := f.admin.Seed(t.Context(), 999, 3); err == nil { // 1000 is there
			t.Error("Seed of an existing order succeeded, want an error")
		}
		if got := f.count(t, "SELECT COUNT(*) FROM "+f.tables.orders+" WHERE id = 999"); got != 0 {
			t.Error("a failed Seed left orders behind")
		}
		if err := f.admin.SeedMissing(t.Context(), 999, 3); err != nil {
			t.Errorf("SeedMissing: %v", err)
		}
		if got := f.count(t, "SELECT COUNT(*) FROM "+f.tables.orders+" WHERE id = 999"); got != 1 {
			t.Error("SeedMissing did not insert order 999")
		}
		if err := f.admin.Seed(t.Context(), 1, -1); err == nil {
			t.Error("Seed of -1 orders succeeded, want an error")
		}
	})
}

func TestAudit_Range(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		if got := f.audit(t); got != (Audit{}) {
			t.Errorf("audit before any charge = %+v, want zero", got)
		}
		for id, times := range []int{0, 1, 2, 3, 1} { // charges per order
			for range times {
				mustCharge(t, f.Plain(), mustRead(t, f.Plain(), max(int64(id), 1), 0), 0, Charged)
			}
		}
		for _, c := range []struct {
			first int64
			n     int
			want  Audit
		}{
			{1, orders, Audit{Orders: 4, Charges: 7, Duplicated: 2}},
			{2, 2, Audit{Orders: 2, Charges: 5, Duplicated: 2}},
			{4, 1, Audit{Orders: 1, Charges: 1}},
			{5, orders, Audit{}},
			{1, 0, Audit{}},
		} {
			got, err := f.admin.Audit(t.Context(), c.first, c.n)
			if err != nil || got != c.want {
				t.Errorf("Audit(%d, %d) = %+v, %v, want %+v", c.first, c.n, got, err, c.want)
			}
		}
	})
}

func TestCreateTables_MySQLPrivileges(t *testing.T) {
	f := newFixture(t, mysqlServer)
	privileges := []string{"CREATE", "DROP", "SELECT", "INSERT", "UPDATE"}
	for i, missing := range privileges {
		user := fmt.Sprintf("%sno_%s", f.prefix, strings.ToLower(missing))
		granted := append(append([]string{}, privileges[:i]...), privileges[i+1:]...)
		dsn := f.createUser(t, user, granted)
		_, err := CreateTables(t.Context(), dsn, f.prefix+"grant_")
		checkMessage(t, err, missing+" command denied")
		if Kind(err) != "ledger-denied" {
			t.Errorf("kind %q, want ledger-denied", Kind(err))
		}
	}
	if n := f.count(t, "SELECT COUNT(*) FROM information_schema.tables WHERE table_name LIKE ?",
		f.prefix+"grant_%"); n != 0 {
		t.Errorf("got %d leftover tables, want 0", n)
	}
	tables, err := CreateTables(t.Context(), f.createUser(t, f.prefix+"enough", privileges), f.prefix+"grant_")
	if err != nil {
		t.Fatal(err)
	}
	if err := tables.Drop(t.Context()); err != nil {
		t.Error(err)
	}
}

// createUser creates a user with the given privileges and returns its DSN.
func (f *fixture) createUser(t *testing.T, name string, privileges []string) string {
	t.Helper()
	f.mustExec(t, "CREATE USER '%s'@'%%' IDENTIFIED BY 'secret'", name)
	f.mustExec(t, "GRANT %s ON %s.* TO '%s'@'%%'", strings.Join(privileges, ", "), f.address.Database, name)
	return f.editDSN(func(u *url.URL) { u.User = url.UserPassword(name, "secret") })
}
