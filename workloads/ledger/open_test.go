package ledger

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"testing"

	"lockcost/env/database"
)

// closedAddr returns an address that refuses connections.
func closedAddr(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}

// bannerServer returns the address of a server that writes text and closes the connection.
func bannerServer(t *testing.T, text string) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			fmt.Fprint(c, text)
			c.Close()
		}
	}()
	return l.Addr().String()
}

func TestOpen_Errors(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		for _, c := range []struct {
			name  string
			edit  func(*url.URL)
			class database.Class
			want  string
		}{
			{"unreachable", func(u *url.URL) { u.Host = closedAddr(t) }, database.ConnectionLost, "unreachable"},
			{"closed", func(u *url.URL) { u.Host = bannerServer(t, "") }, database.ConnectionLost, "connection failed"},
			{"password", func(u *url.URL) { u.User = url.UserPassword("nemo", "secret") }, database.LoginFailed, "nemo"},
			{"database", func(u *url.URL) { u.Path = "absent" }, database.MissingDatabase, "absent"},
		} {
			dsn := f.editDSN(c.edit)
			_, createErr := CreateTables(t.Context(), dsn, "errors_")
			_, openErr := Open(t.Context(), dsn, "errors_", 1)
			for _, err := range []error{createErr, openErr} {
				checkMessage(t, err, c.want)
				if got := database.Classify(err); got != c.class {
					t.Errorf("%s: Classify(%v) = %q, want %q", c.name, err, got, c.class)
				}
			}
		}
	})
}

func TestCreateTables_PostgresPrivileges(t *testing.T) {
	f := newFixture(t, postgresServer)
	user := f.prefix + "user"
	f.mustExec(t, "REVOKE CREATE ON SCHEMA public FROM PUBLIC") // the default since version 15
	f.mustExec(t, "CREATE USER %s PASSWORD 'secret'", user)
	dsn := f.editDSN(func(u *url.URL) { u.User = url.UserPassword(user, "secret") })
	_, err := CreateTables(t.Context(), dsn, user)
	checkMessage(t, err, "CREATE on the schema")

	f.mustExec(t, "GRANT CREATE ON SCHEMA public TO %s", user)
	tables, err := CreateTables(t.Context(), dsn, user)
	if err != nil {
		t.Fatal(err)
	}
	if err := tables.Drop(t.Context()); err != nil {
		t.Error(err)
	}
}

func TestOpen_MissingTables(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		_, err := Open(t.Context(), f.dsn, "absent_", 1)
		checkMessage(t, err, "absent_")

		for _, table := range slices.Backward(f.tables.all()) { // the first one missing is named
			if err := f.admin.exec(t.Context(), "DROP TABLE "+table); err != nil {
				t.Fatal(err)
			}
			_, err := Open(t.Context(), f.dsn, f.prefix, 1)
			checkMessage(t, err, strings.Trim(table, f.dialect.quote))
		}
		_, err = f.Plain().Read(t.Context(), 1, 0)
		if Kind(err) != "ledger-missing-table" {
			t.Errorf("%v (%s), want a missing table", err, Kind(err))
		}
	})
}

func TestOpen_NoConnections(t *testing.T) {
	_, err := Open(t.Context(), "mysql://user@host/db", "lockcost_", 0)
	checkMessage(t, err, "must be at least 1")
}

func TestFill_OpensAllConnections(t *testing.T) {
	forEachEngine(t, func(t *testing.T, f *fixture) {
		const size = 35 // more than Fill dials concurrently
		d := f.open(t, f.dsn, size)
		stats := d.pool.Stats()
		if stats.OpenConnections != size || stats.Idle != size {
			t.Fatalf("%d open, %d idle, want %d", stats.OpenConnections, stats.Idle, size)
		}
		concurrently(t, size, func(i int) (Outcome, error) {
			_, err := d.Plain().Read(t.Context(), int64(i+1), 0)
			return Charged, err
		})
		stats = d.pool.Stats()
		if stats.OpenConnections != size || stats.WaitCount != 0 {
			t.Errorf("%d open, %d waits inside database/sql; want %d and none", stats.OpenConnections, stats.WaitCount, size)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		other, err := Open(t.Context(), f.dsn, f.prefix, 3)
		if err != nil {
			t.Fatal(err)
		}
		defer other.Close()
		if err := other.Fill(ctx); err == nil {
			t.Error("Fill with a canceled context succeeded, want an error")
		}
	})
}
