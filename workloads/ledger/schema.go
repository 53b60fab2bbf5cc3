package ledger

import (
	"fmt"
	"regexp"
	"strings"
)

// validPrefix keeps table names within the 63 characters of an identifier. An empty prefix
// could collide with an existing "orders" table.
var validPrefix = regexp.MustCompile(`^[a-z0-9_]{1,40}$`)

// tableNames has the tables of one prefix, quoted for use in a statement.
type tableNames struct {
	orders, charges, markers, tokens string
}

func newTableNames(prefix string) (tableNames, error) {
	if !validPrefix.MatchString(prefix) {
		return tableNames{}, fmt.Errorf("ledger: table prefix %q: 1 to 40 of a-z, 0-9 and _ are allowed", prefix)
	}
	quote := func(name string) string { return "`" + prefix + name + "`" }
	return tableNames{quote("orders"), quote("charges"), quote("markers"), quote("tokens")}, nil
}

// nonexistent returns a table name that does not exist, because it contains 64
// random bits.
func (n tableNames) nonexistent() string {
	return fmt.Sprintf("%s_%016x`", strings.TrimSuffix(n.tokens, "`"), newID())
}

func (n tableNames) all() []string {
	return []string{n.orders, n.charges, n.markers, n.tokens}
}

// create returns the statements that create the tables.
//
// The unique key of charges applies only to UniqueCharge. All other guards leave
// once NULL, and NULLs never collide, so the audit sees their duplicate charges.
// All guards thus write to the same table with the same indexes.
func (n tableNames) create() []string {
	return []string{
		`CREATE TABLE ` + n.orders + ` (
			id BIGINT NOT NULL PRIMARY KEY,
			paid TINYINT NOT NULL DEFAULT 0,
			version BIGINT NOT NULL DEFAULT 0,
			fence BIGINT UNSIGNED NOT NULL DEFAULT 0,
			fence_holder BIGINT UNSIGNED NOT NULL DEFAULT 0
		) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.charges + ` (
			id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY,
			order_id BIGINT NOT NULL,
			attempt BIGINT UNSIGNED NOT NULL,
			token BIGINT UNSIGNED NOT NULL,
			once BOOL NULL,
			UNIQUE KEY (order_id, once)
		) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.markers + ` (
			order_id BIGINT NOT NULL PRIMARY KEY
		) ENGINE=InnoDB`,
		`CREATE TABLE ` + n.tokens + ` (
			id BIGINT UNSIGNED NOT NULL AUTO_INCREMENT PRIMARY KEY
		) ENGINE=InnoDB`,
	}
}
