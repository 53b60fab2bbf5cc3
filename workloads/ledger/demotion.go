package ledger

import (
	"context"
	"database/sql"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockcost/env/database"
)

// CheckDemotion returns an error if the account would go on writing to a primary that a switchover has demoted. That
// takes a MySQL or MariaDB server with replicas, and a privilege that overrides read_only. PostgreSQL has no such
// privilege. A server that does not tell the account's privileges passes.
func CheckDemotion(ctx context.Context, dsn string) error {
	t, err := openTables(dsn, "unused_", false)
	if err != nil {
		return err
	}
	defer t.Close()
	if t.address.Engine != database.MySQL {
		return nil
	}
	return t.address.Explain(t.checkDemotion(ctx))
}

func (t *Tables) checkDemotion(ctx context.Context) error {
	if err := t.checkWritable(ctx, t.pool); err != nil { // another account would not help
		return err
	}
	tx, err := t.pool.BeginTx(ctx, nil) // outside a transaction, a proxy could ask a replica
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	privileges := globalPrivileges(ctx, tx)
	i := slices.IndexFunc(privileges, func(p string) bool { return overridesReadOnly(ctx, tx, p) })
	if i < 0 {
		return ctx.Err()
	}
	replicas := "the server has replicas"
	if n, known := countReplicas(ctx, tx, privileges); !known {
		replicas = "it may not see whether the server has replicas"
	} else if n == 0 {
		return nil
	}
	return fmt.Errorf("the account has %s, so it can write in spite of read_only, and %s. After a switchover, its "+
		"writes would be errant transactions. Use an account like this one: "+
		"CREATE USER lockcost_jobs IDENTIFIED BY <a password in quotes>; "+
		"GRANT SELECT, INSERT, UPDATE, CREATE, DROP ON `%s`.* TO lockcost_jobs;",
		privileges[i], replicas, strings.ReplaceAll(t.address.Database, "`", "``"))
}

var globalGrant = regexp.MustCompile(`^GRANT ([\w, ]+) ON \*\.\* TO `)

// globalPrivileges returns the privileges that a session has on all databases. Unlike information_schema, SHOW GRANTS
// includes those of its active roles.
func globalPrivileges(ctx context.Context, tx *sql.Tx) (privileges []string) {
	rows, err := tx.QueryContext(ctx, "SHOW GRANTS")
	if err != nil {
		return nil
	}
	defer rows.Close()
	for grant := ""; rows.Next() && rows.Scan(&grant) == nil; {
		if match := globalGrant.FindStringSubmatch(grant); match != nil {
			privileges = append(privileges, strings.Split(strings.ReplaceAll(match[1], ", ", ","), ",")...)
		}
	}
	_ = rows.Err() // what was told before an error still holds
	return privileges
}

func overridesReadOnly(ctx context.Context, tx *sql.Tx, privilege string) bool {
	if privilege == "SUPER" { // only MariaDB 10.11 and later execute this comment, and there SUPER obeys read_only
		overrides := true
		_ = tx.QueryRowContext(ctx, "SELECT TRUE /*M!101100 AND FALSE */").Scan(&overrides)
		return overrides
	}
	// MariaDB's CONNECTION ADMIN, with a space, is not MySQL's CONNECTION_ADMIN.
	return slices.Contains([]string{"ALL PRIVILEGES", "READ_ONLY ADMIN", "CONNECTION_ADMIN"}, privilege)
}

// countReplicas returns how many replicas are reading the binary log, if the session may know that.
func countReplicas(ctx context.Context, tx *sql.Tx, privileges []string) (n int, known bool) {
	answers := func(query string, values ...any) bool { return tx.QueryRowContext(ctx, query).Scan(values...) == nil }
	switch {
	case answers("SELECT 0 FROM DUAL WHERE NOT @@log_bin", &n):
	case answers("SHOW GLOBAL STATUS LIKE 'Slaves_connected'", new(string), &n): // MariaDB tells everybody
	case slices.Contains(privileges, "PROCESS"), slices.Contains(privileges, "ALL PRIVILEGES"): // others see just theirs
		known = answers("SELECT COUNT(*) FROM information_schema.processlist WHERE command LIKE 'Binlog Dump%'", &n)
		return n, known
	default:
		return 0, false
	}
	return n, true
}
