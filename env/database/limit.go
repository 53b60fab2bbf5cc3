package database

import (
	"context"
	"database/sql"
	"strconv"
)

// Limit is a server's limit on connections.
type Limit struct {
	Name      string // name of the setting; "" if the limit is unknown
	Max, Used int
}

// PostgresLimitQuery returns one row with the fields of a Limit. Of the limits of the server, the role and the
// database, it picks the one that leaves the fewest free connections.
const PostgresLimitQuery = `SELECT * FROM (
	SELECT 'max_connections', current_setting('max_connections')::int, sum(numbackends)::int FROM pg_stat_database
	UNION SELECT 'a CONNECTION LIMIT for the role of', rolconnlimit,
		(SELECT count(*)::int FROM pg_stat_activity WHERE usename = user) FROM pg_roles WHERE rolname = user
	UNION SELECT 'a CONNECTION LIMIT for the database of', datconnlimit, numbackends
		FROM pg_database JOIN pg_stat_database USING (datname) WHERE datname = current_database()
	) AS l (name, max, used) WHERE max >= 0 ORDER BY max - used LIMIT 1`

const mysqlLimitQuery = `SELECT @@global.max_connections, @@session.max_user_connections, COUNT(*)
	FROM information_schema.processlist WHERE user = SUBSTRING_INDEX(CURRENT_USER(), '@', 1)`

// ReadLimit returns the limit that leaves the fewest free connections, among those of the server, the
// user and the database. The limit is unknown if the server or a proxy does not report it.
func (a Address) ReadLimit(ctx context.Context, db *sql.DB) (l Limit) {
	if a.Engine == Postgres {
		_ = db.QueryRowContext(ctx, PostgresLimitQuery).Scan(&l.Name, &l.Max, &l.Used)
		return l
	}
	server, user := Limit{Name: "max_connections"}, Limit{Name: "max_user_connections"}
	if db.QueryRowContext(ctx, mysqlLimitQuery).Scan(&server.Max, &user.Max, &user.Used) != nil {
		return l
	}
	status, _ := QueryMap(ctx, db, "SHOW GLOBAL STATUS LIKE 'Threads_connected'")
	server.Used, _ = strconv.Atoi(status["Threads_connected"])
	if user.Max > 0 && user.Max-user.Used < server.Max-server.Used {
		return user
	}
	return server
}
