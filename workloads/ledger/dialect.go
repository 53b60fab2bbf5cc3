package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"strconv"
	"strings"

	"lockcost/env/database"
)

// dialect holds everything in which the engines' SQL differs.
type dialect struct {
	quote string                    // delimits identifiers
	bind  func(query string) string // converts ? to the driver's placeholders
	ddl   *strings.Replacer         // translates the schema from MySQL's dialect

	insertIgnore string // format of an INSERT that skips existing rows
	nowMicros    string // the server's clock, in microseconds since 1970
	serverName   string // identifies the server; its address alone may not be unique
	warmUp       string // format that loads a table into a connection's caches; "" if not needed
	// updateAndRead runs an UPDATE of one row, given as its SET and WHERE clauses, and returns the
	// value of a non-negative column in the same round trip. The error is sql.ErrNoRows if the value
	// is unknown, for example because no row matched. The commit need not be durable.
	updateAndRead func(ctx context.Context, c *sql.Conn, table, column, set, where string) (int64, error)
	// mint inserts a row into the table and returns its generated ID.
	mint func(ctx context.Context, c *sql.Conn, table string) (int64, error)

	listTables     string // selects the name and the schema of each table that can be named without its schema
	setLockTimeout string // format that limits a transaction's wait for a table, in seconds

	quit string // the protocol message that closes a connection
}

var dialects = map[database.Engine]dialect{
	database.MySQL: {
		quote:        "`",
		bind:         func(query string) string { return query },
		ddl:          strings.NewReplacer(),
		insertIgnore: "INSERT IGNORE INTO %s",
		nowMicros:    "TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6))",
		serverName:   "CONCAT(@@hostname, ':', @@port, ' (server_id ', @@server_id, ')')",
		// MySQL has no UPDATE … RETURNING, but its reply carries the argument of LAST_INSERT_ID. The reply has 0
		// if no row matched, and also if the table has a trigger, so we pass the column's value plus one.
		updateAndRead: func(ctx context.Context, c *sql.Conn, table, column, set, where string) (int64, error) {
			result, err := c.ExecContext(ctx,
				"UPDATE "+table+" SET "+set+", "+column+" = LAST_INSERT_ID("+column+" + 1) - 1 WHERE "+where)
			if err != nil {
				return 0, err
			}
			id, err := result.LastInsertId()
			if id == 0 {
				return 0, cmp.Or(err, sql.ErrNoRows)
			}
			return id - 1, nil
		},
		mint: func(ctx context.Context, c *sql.Conn, table string) (int64, error) {
			result, err := c.ExecContext(ctx, "INSERT INTO "+table+" () VALUES ()")
			if err != nil {
				return 0, err
			}
			return result.LastInsertId()
		},
		listTables:     "SELECT table_name, table_schema FROM information_schema.tables WHERE table_schema = DATABASE()",
		setLockTimeout: "SET SESSION lock_wait_timeout = %d",
		quit:           "\x01\x00\x00\x00\x01", // COM_QUIT
	},
	database.Postgres: {
		quote: `"`,
		bind:  numberPlaceholders,
		ddl: strings.NewReplacer(
			"AUTO_INCREMENT", "GENERATED ALWAYS AS IDENTITY",
			"TINYINT", "SMALLINT",
			" UNSIGNED", "",
			" ENGINE=InnoDB", "",
		),
		insertIgnore: "INSERT INTO %s ON CONFLICT DO NOTHING",
		nowMicros:    "(extract(epoch FROM now()) * 1000000)::bigint",
		serverName: `concat(coalesce(host(inet_server_addr()), 'localhost'), ':', current_setting('port'),
			to_char(pg_postmaster_start_time() AT TIME ZONE 'UTC', '" (started "HH24:MI:SS.MS")"'))`,
		warmUp: "SELECT * FROM %s ORDER BY 1 LIMIT 1",
		// Unlike MySQL, PostgreSQL can skip the fsync for one transaction.
		updateAndRead: func(ctx context.Context, c *sql.Conn, table, column, set, where string) (n int64, err error) {
			err = c.QueryRowContext(ctx, "UPDATE "+table+" SET "+set+" WHERE "+where+
				" RETURNING "+column+", set_config('synchronous_commit', 'off', true)").Scan(&n, new(string))
			return n, err
		},
		mint: func(ctx context.Context, c *sql.Conn, table string) (id int64, err error) {
			err = c.QueryRowContext(ctx, "INSERT INTO "+table+" DEFAULT VALUES RETURNING id").Scan(&id)
			return id, err
		},
		listTables:     "SELECT tablename, schemaname FROM pg_tables WHERE schemaname = ANY (current_schemas(false))",
		setLockTimeout: "SET LOCAL lock_timeout = '%ds'",
		quit:           "X\x00\x00\x00\x04", // Terminate
	},
}

// numberPlaceholders replaces each ? with $1, $2 and so on.
func numberPlaceholders(query string) string {
	out := make([]byte, 0, len(query)+8)
	var n int64
	for _, c := range []byte(query) {
		if c != '?' {
			out = append(out, c)
			continue
		}
		n++
		out = strconv.AppendInt(append(out, '$'), n, 10)
	}
	return string(out)
}
