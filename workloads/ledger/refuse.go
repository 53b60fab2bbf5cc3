package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"fmt"
	"strings"

	"lockcost/env/database"
)

// A beginner is a pool or a single connection.
type beginner interface {
	BeginTx(context.Context, *sql.TxOptions) (*sql.Tx, error)
}

// checkWritable returns an error of the class database.ReadOnly if a MySQL server is read-only. Such a server lets an
// administrator write all the same, whereas PostgreSQL refuses everybody. A server that does not tell passes.
func (s schema) checkWritable(ctx context.Context, server beginner) error {
	if s.address.Engine != database.MySQL {
		return nil
	}
	tx, err := server.BeginTx(ctx, nil) // outside a transaction, a proxy could ask a replica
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
	return fmt.Errorf("%w (%s is %s), and writes to a replica are errant transactions: connect to the primary",
		database.ErrReadOnly, name, value)
}

// checkUnpublished returns an error if PostgreSQL would publish the rows of a new table. Logical replication does not
// create tables, so a subscriber would stop at the first row, and would stay there even after the table is dropped. A
// server that does not tell passes.
//
// It creates the table in a transaction that it rolls back, which also undoes the work of any event trigger.
func (t *Tables) checkUnpublished(ctx context.Context, table string) error {
	if t.address.Engine != database.Postgres {
		return nil
	}
	tx, err := t.pool.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer func() { _ = tx.Rollback() }()
	if _, err := tx.ExecContext(ctx, "CREATE TABLE "+table+" (id BIGINT PRIMARY KEY)"); err != nil {
		return err
	}
	ask := func(query string) (answer string) {
		_, _ = tx.ExecContext(ctx, "SAVEPOINT question") // a catalog that is closed to us must not end the transaction
		_ = tx.QueryRowContext(ctx, query+" ORDER BY 1 LIMIT 1").Scan(&answer)
		_, _ = tx.ExecContext(ctx, "ROLLBACK TO SAVEPOINT question")
		return answer
	}
	const publications = "SELECT pubname FROM pg_publication WHERE (pubinsert OR pubupdate) AND "
	literal := strings.ReplaceAll(table, t.dialect.quote, "'")
	kind, name := "publication", cmp.Or(ask(publications+"puballtables"),
		ask(publications+"pubname IN (SELECT pubname FROM pg_publication_tables WHERE tablename = "+literal+")"))
	if name == "" && ask("SELECT extname FROM pg_extension WHERE extname = 'pglogical'") != "" {
		kind, name = "replication set", ask("SELECT set_name FROM pglogical.tables WHERE relname = "+literal)
	}
	if name == "" {
		return ctx.Err()
	}
	return fmt.Errorf("the %s %q includes new tables, so lockcost's rows would stop its subscribers: "+
		"use another database, which may be on the same server", kind, name)
}
