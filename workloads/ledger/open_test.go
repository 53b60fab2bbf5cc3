package ledger

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
)

// editDSN returns the data source name after edit.
func editDSN(t *testing.T, dsn string, edit func(*mysql.Config)) string {
	t.Helper()
	cfg, err := mysql.ParseDSN(dsn)
	if err != nil {
		t.Fatal(err)
	}
	edit(cfg)
	return cfg.FormatDSN()
}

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
	dsn := startLedger(t)
	for _, c := range []struct {
		name string
		edit func(*mysql.Config)
		want string
	}{
		{"unreachable", func(c *mysql.Config) { c.Addr = closedAddr(t) }, "unreachable"},
		{"no MySQL", func(c *mysql.Config) { c.Addr = bannerServer(t, "-ERR unknown command\r\n") }, "ledger at 127.0.0.1:"},
		{"hangs up", func(c *mysql.Config) { c.Addr = bannerServer(t, "") }, "the connection was lost"},
		{"wrong password", func(c *mysql.Config) { c.Passwd = "secret" }, "access denied"},
		{"unknown user", func(c *mysql.Config) { c.User, c.Passwd = "nemo", "secret" }, `access denied to user "nemo"`},
		{"unknown database", func(c *mysql.Config) { c.DBName = "absent" }, `database "absent"`},
		{"clientFoundRows", func(c *mysql.Config) { c.ClientFoundRows = true }, "clientFoundRows"},
	} {
		t.Run(c.name, func(t *testing.T) {
			changed := editDSN(t, dsn, c.edit)
			_, err := CreateTables(t.Context(), changed, "obstacle_")
			checkMessage(t, err, c.want)
			_, err = Open(t.Context(), changed, "obstacle_", 1)
			checkMessage(t, err, c.want)
		})
	}
}

// Everybody can connect to information_schema, but nobody can create tables in it.
func TestCreateTables_AccessDenied(t *testing.T) {
	dsn := editDSN(t, startLedger(t), func(c *mysql.Config) { c.DBName = "information_schema" })
	_, err := CreateTables(t.Context(), dsn, "right_")
	checkMessage(t, err, `no right on database "information_schema"`)
	if Kind(err) != "ledger-denied" {
		t.Errorf("kind %q, want ledger-denied", Kind(err))
	}
}

func TestOpen_MissingTables(t *testing.T) {
	f := newFixture(t)
	_, err := Open(t.Context(), f.dsn, "absent_", 1)
	checkMessage(t, err, "absent_")
	checkMessage(t, err, "create the run's tables first")
	for _, table := range slices.Backward(f.tables.all()) { // the first one missing is named
		if err := f.tables.exec(t.Context(), "DROP TABLE "+table); err != nil {
			t.Fatal(err)
		}
		_, err := Open(t.Context(), f.dsn, f.prefix, 1)
		checkMessage(t, err, strings.Trim(table, "`"))
	}
	_, err = f.Plain().Read(t.Context(), 1, 0)
	if Kind(err) != "ledger-missing-table" {
		t.Errorf("%v (%s), want a missing table", err, Kind(err))
	}
}

func TestOpen_MaxConnections(t *testing.T) {
	f := newFixture(t)
	limit := f.count(t, "SELECT @@global.max_connections")
	for _, size := range []int{limit, limit + 1} {
		_, err := Open(t.Context(), f.dsn, f.prefix, size)
		checkMessage(t, err, fmt.Sprintf("max_connections is %d", limit))
		checkMessage(t, err, fmt.Sprintf("%d connections for the session", size))
	}
	if _, err := Open(t.Context(), f.dsn, f.prefix, 0); err == nil {
		t.Error("Open with size 0 succeeded, want an error")
	}
}

func TestFill_OpensAllConnections(t *testing.T) {
	f := newFixtureSize(t, 1)
	const size = 69 // more than Fill dials concurrently
	d := f.open(t, f.dsn, size)
	stats := d.pool.Stats()
	if stats.OpenConnections != size || stats.Idle != size {
		t.Fatalf("%d open, %d idle, want %d", stats.OpenConnections, stats.Idle, size)
	}
	concurrently(t, size, func(i int) (Outcome, error) {
		_, err := d.Plain().Read(t.Context(), int64(i+1), 0)
		return Charged, err
	})
	if stats = d.pool.Stats(); stats.OpenConnections != size || stats.WaitCount != 0 {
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
}
