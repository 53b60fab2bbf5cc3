package check

import (
	"context"
	"fmt"

	"lockcost/bench/check/internal/verdict"
	"lockcost/env"
	"lockcost/env/database"
)

// configureLedger makes the database behave like one in production, where that matters to a service.
func configureLedger(ctx context.Context, dsn string) error {
	ledger, err := database.Parse(dsn)
	if err != nil {
		return err
	}
	if ledger.Engine == database.MySQL { // an application's schema may rely on the default character set of MySQL 8
		return env.ExecLedger(ctx, dsn, "ALTER DATABASE CHARACTER SET utf8mb4", "SET GLOBAL character_set_server = utf8mb4")
	}
	// A write stays invisible until its commit has reached the disk. A burst needs that time for a race within a
	// statement.
	const set = "ALTER ROLE CURRENT_USER SET "
	return env.ExecLedger(ctx, dsn, set+"synchronous_commit = on", set+"commit_delay = 2000", set+"commit_siblings = 0")
}

// Each of these queries returns the names of the user's tables, views and functions, with 1 for those that belong in
// verdict.Schema.Indirect. ON UPDATE CASCADE does not count for a primary key, because ORMs add it to every one, and
// never change such a key.
const (
	mysqlNames = `
		SELECT table_name AS name, table_type <> 'BASE TABLE' AS indirect FROM information_schema.tables
			WHERE table_schema NOT IN ('information_schema', 'mysql', 'performance_schema', 'sys')
		UNION SELECT event_object_table, 1 FROM information_schema.triggers WHERE trigger_schema <> 'sys'
		UNION SELECT referenced_table_name, 1 FROM information_schema.referential_constraints
			WHERE update_rule NOT IN ('RESTRICT', 'NO ACTION') AND unique_constraint_name <> 'PRIMARY'
		UNION SELECT routine_name, 1 FROM information_schema.routines WHERE routine_schema NOT IN ('mysql', 'sys')`
	// The objects that come with PostgreSQL have OIDs below 16384.
	postgresNames = `
		SELECT relname AS name, (relkind <> 'r' OR relhasrules OR relrowsecurity OR relhassubclass
				OR EXISTS (SELECT FROM pg_constraint JOIN pg_index ON indexrelid = conindid
					WHERE confrelid = c.oid AND confupdtype NOT IN ('r', 'a') AND NOT indisprimary)
				OR EXISTS (SELECT FROM pg_trigger WHERE tgrelid = c.oid AND NOT tgisinternal))::int AS indirect
			FROM pg_class c WHERE oid >= 16384 AND relkind NOT IN ('i', 'I', 't', 'c')
		UNION SELECT proname, 1 FROM pg_proc WHERE oid >= 16384`
)

// readSchema returns the schema that the service has created in the ledger.
func readSchema(ctx context.Context, dsn string) (s verdict.Schema, _ error) {
	query := postgresNames
	if ledger, _ := database.Parse(dsn); ledger.Engine == database.MySQL { // OpenLedger reports a bad address
		query = mysqlNames
	}
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return s, err
	}
	defer db.Close()
	names, err := database.QueryMap(ctx, db.DB, "SELECT name, MAX(indirect) FROM ("+query+") n GROUP BY name")
	if err != nil {
		return s, fmt.Errorf("listing the tables of the service: %w", err)
	}
	for name, indirect := range names {
		if indirect == "1" {
			s.Indirect = append(s.Indirect, name)
		} else {
			s.Tables = append(s.Tables, name)
		}
	}
	return s, nil
}
