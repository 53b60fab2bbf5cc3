package ledger

import (
	"context"
	"fmt"
	"strings"

	"lockcost/env/database"
)

// checkWritable returns an error of the class database.ReadOnly if a MySQL server is read-only. Such a server lets an
// administrator write all the same, whereas PostgreSQL refuses everybody. A server that does not tell passes.
func (t *Tables) checkWritable(ctx context.Context) error {
	if t.address.Engine != database.MySQL {
		return nil
	}
	tx, err := t.pool.BeginTx(ctx, nil) // outside a transaction, a proxy could ask a replica
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	// super_read_only implies read_only, which has several values besides OFF since MariaDB 12.
	const query = `SHOW GLOBAL VARIABLES
		WHERE Variable_name IN ('read_only', 'innodb_read_only') AND Value NOT IN ('OFF', '0')`
	var name, value string
	if tx.QueryRowContext(ctx, query).Scan(&name, &value) != nil {
		return ctx.Err()
	}
	return fmt.Errorf("%w (%s is %s), and writes to a replica would be errant transactions: connect to the primary",
		database.ErrReadOnly, name, value)
}

// checkUnpublished returns an error if PostgreSQL publishes the rows of the tables, which must exist and be empty.
// Logical replication does not create tables, so a subscriber would stop at the first row, and would stay there even
// after the tables are dropped. A server that does not tell passes.
func (t *Tables) checkUnpublished(ctx context.Context) error {
	if t.address.Engine != database.Postgres {
		return nil
	}
	tx, err := t.beginOnWriter(ctx) // a standby may not have the tables yet
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	names := strings.ReplaceAll(strings.Join(t.tables.all(), ", "), t.dialect.quote, "'")
	query := `SELECT pubname FROM pg_publication_tables JOIN pg_publication USING (pubname)
		WHERE (pubinsert OR pubupdate) AND schemaname = current_schema() AND tablename IN (` + names + `)
		ORDER BY pubname LIMIT 1`
	var publication string
	if tx.QueryRowContext(ctx, query).Scan(&publication) != nil {
		return ctx.Err()
	}
	return fmt.Errorf("the publication %q includes new tables, so lockcost's rows would stop its subscribers: "+
		"use another database, which may be on the same server", publication)
}
