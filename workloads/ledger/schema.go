package ledger

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"

	"lockcost/env/database"
)

// validPrefix keeps table names within the 63 characters of an identifier. An empty prefix
// could collide with an existing "orders" table.
var validPrefix = regexp.MustCompile(`^[a-z0-9_]{1,40}$`)

// schema locates the tables of one run.
type schema struct {
	address database.Address
	dialect dialect
	tables  tableNames
}

// tableNames are quoted for use in statements.
type tableNames struct {
	orders, charges, uniqueCharges, markers, tokens, accounts string
}

func newSchema(dsn, prefix string) (schema, error) {
	address, err := database.Parse(dsn)
	if err != nil {
		return schema{}, fmt.Errorf("ledger: %w", err)
	}
	if !validPrefix.MatchString(prefix) {
		return schema{}, fmt.Errorf("ledger: table prefix %q: must be 1 to 40 characters from a-z, 0-9 and _", prefix)
	}
	d := dialects[address.Engine]
	return schema{address, d, newTableNames(prefix, d.quote)}, nil
}

func newTableNames(prefix, quote string) tableNames {
	name := func(table string) string { return quote + prefix + table + quote }
	return tableNames{
		name("orders"), name("charges"), name("unique_charges"), name("markers"), name("tokens"), name("accounts"),
	}
}

// nonexistent returns a random table name with the run's prefix.
func (s schema) nonexistent() string {
	return fmt.Sprintf("%s_%016x%s", strings.TrimSuffix(s.tables.tokens, s.dialect.quote), newID(), s.dialect.quote)
}

func (n tableNames) all() []string {
	return []string{n.orders, n.charges, n.uniqueCharges, n.markers, n.tokens, n.accounts}
}

// create returns the statements that create the tables, in MySQL's dialect.
//
// There are two tables of charges, so that only the guards that need a unique index pay
// for one.
func (n tableNames) create() []string {
	const charge = `
			order_id BIGINT NOT NULL,
			attempt BIGINT UNSIGNED NOT NULL,
			token BIGINT UNSIGNED NOT NULL,
			PRIMARY KEY (order_id, attempt)`
	return []string{
		`CREATE TABLE ` + n.orders + ` (
			id BIGINT NOT NULL PRIMARY KEY,
			paid TINYINT NOT NULL DEFAULT 0,
			version BIGINT NOT NULL DEFAULT 0,
			fence BIGINT UNSIGNED NOT NULL DEFAULT 0,
			fence_holder BIGINT UNSIGNED NOT NULL DEFAULT 0,
			claimed_by BIGINT UNSIGNED NOT NULL DEFAULT 0,
			claimed_until BIGINT NOT NULL DEFAULT 0,
			intent VARCHAR(64)
		) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.charges + ` (` + charge + `) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.uniqueCharges + ` (` + charge + `, UNIQUE (order_id)) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.markers + ` (
			order_id BIGINT NOT NULL PRIMARY KEY
		) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.tokens + ` (
			id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY
		) ENGINE=InnoDB`,
		// Jobs read spent and write it back, so they can lose updates. The column charges is incremented in SQL
		// and cannot lose any, so the audit compares the two.
		`CREATE TABLE ` + n.accounts + ` (
			id BIGINT NOT NULL PRIMARY KEY,
			spent BIGINT NOT NULL DEFAULT 0,
			charges BIGINT NOT NULL DEFAULT 0,
			fence BIGINT UNSIGNED NOT NULL DEFAULT 0,
			fence_holder BIGINT UNSIGNED NOT NULL DEFAULT 0
		) ENGINE=InnoDB`,
	}
}

// newID returns a random ID that is unique across processes and fits a signed BIGINT.
func newID() uint64 { return uint64(rand.Int64()) }
