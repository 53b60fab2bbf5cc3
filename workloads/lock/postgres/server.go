package postgres

import (
	"cmp"
	"context"
	_ "embed"
	"encoding/binary"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/programs"
)

//go:embed server.sh
var script string

const user = "lockcost" // created by the script

// Servers describes a PostgreSQL server, for advisory locks or as env.Spec.LedgerService.
var Servers = &env.ServerKind{
	Name: "postgres", Title: "PostgreSQL", MaxNodes: 1, DSN: dsn,
	Program: programs.PostgresServer, Script: script, QuitSignal: syscall.SIGQUIT,
	Image: "postgres:17", Volume: "/var/lib/postgresql/data",
	// The RTT probe logs in as an unprivileged user and sends empty queries.
	Handshake: message("", "\x00\x03\x00\x00user\x00probe\x00database\x00postgres\x00\x00"),
	Ping:      message("Q", "\x00"),
	User:      user,
	Config:    config, Ready: ready, Status: memberStatus,
	Health:  func(context.Context, env.Access, string) error { return nil }, // covered by memberStatus
	Inspect: inspect, Limit: limit, Isolate: database.UnsetLibpqVariables,
}

// message formats a message of PostgreSQL's protocol: a type (except for the
// first message), a length that includes itself, and the text.
func message(kind, text string) []byte {
	return slices.Concat([]byte(kind), binary.BigEndian.AppendUint32(nil, uint32(4+len(text))), []byte(text))
}

// config returns a server's configuration. The script reads the password from
// its first line, and makes a standby if it has primary_conninfo.
func config(v env.Instance, c env.Ensemble) string {
	_, port, _ := net.SplitHostPort(v.Addr)
	lines := []string{
		"# " + c.Secret,
		"listen_addresses = '127.0.0.1'",
		"port = " + port,
		"unix_socket_directories = ''",
		"max_connections = 2000",
		"jit = off", // a fetched server has no LLVM
		"synchronous_commit = " + strconv.FormatBool(c.Durability != env.Relaxed),
		"hba_file = '" + v.Dir + "/hba.conf'",
	}
	if v.Upstream != "" {
		lines = append(lines, "primary_conninfo = 'postgres://"+user+"@"+v.Upstream+"'")
	}
	return strings.Join(lines, "\n") + "\n"
}

// dsn returns the user's address, or else that of a server that lockcost has started, where addr may be a proxy.
func dsn(access env.Access, addr string) string {
	login := url.UserPassword(access.Username, access.Password)
	return cmp.Or(access.DSN, "postgres://"+login.String()+"@"+addr+"/postgres?sslmode=disable")
}

// limitConnections bounds the number of connections, and the time that it takes to open one.
func limitConnections(c *pgx.ConnConfig, access env.Access) {
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, 5*time.Second)
	database.LimitPostgres(c, access.Limiter)
}

// connect opens a connection that uses no prepared statements, because a connection pooler would keep them after
// we disconnect.
func connect(ctx context.Context, access env.Access, addr string) (*pgx.Conn, error) {
	config, err := database.ParsePostgresConfig(dsn(access, addr))
	if err != nil {
		return nil, err
	}
	config.DefaultQueryExecMode = pgx.QueryExecModeExec
	limitConnections(config, access)
	return pgx.ConnectConfig(ctx, config)
}

// queryRow reads one row over a new connection.
func queryRow(ctx context.Context, access env.Access, addr, query string, dest ...any) error {
	conn, err := connect(ctx, access, addr)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))
	return conn.QueryRow(ctx, query).Scan(dest...)
}

// ready checks that the server answers and is the one we started. It compares the data directory, in case another
// server took the port.
func ready(ctx context.Context, v env.Instance, c env.Ensemble) error {
	dir := ""
	access := env.Access{Username: user, Password: c.Secret}
	if err := queryRow(ctx, access, v.Addr, "SHOW data_directory", &dir); err != nil {
		return err
	}
	if filepath.Dir(dir) != v.Dir {
		return fmt.Errorf("%s belongs to another server: data directory %s is not in %s", v.Addr, dir, v.Dir)
	}
	return nil
}

// memberStatus describes the server as a standalone leader. Each restart counts as a new epoch, because no lock
// survives one.
func memberStatus(ctx context.Context, access env.Access, addr string) (env.Member, error) {
	var started int64
	err := queryRow(ctx, access, addr, "SELECT (extract(epoch FROM pg_postmaster_start_time()) * 1000)::bigint", &started)
	return env.Member{Standalone: true, Leader: true, Epoch: uint64(started)}, err
}

func inspect(ctx context.Context, at env.Access, addr string) (version string, settings map[string]string, err error) {
	connections := 0
	err = queryRow(ctx, at, addr,
		"SELECT current_setting('server_version'), current_setting('max_connections')::int", &version, &connections)
	version, _, _ = strings.Cut(version, " ") // the full form is "15.14 (Debian 15.14-0+deb12u1)"
	return version, map[string]string{"max_connections": strconv.Itoa(connections)}, err
}

func limit(ctx context.Context, access env.Access, addr string) (l database.Limit) {
	_ = queryRow(ctx, access, addr, database.PostgresLimitQuery, &l.Name, &l.Max, &l.Used) // unknown on error
	return l
}
