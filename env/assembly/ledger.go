package assembly

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"

	"lockcost/env"

	"github.com/go-sql-driver/mysql"
)

const database = "lockcost" // also the name of its user

// startLedger starts the ledger, if the stack has one.
func (b *builder) startLedger(ctx context.Context) error {
	if b.ledger == nil {
		return nil
	}
	password := randomHex(16)
	b.ledgerDSN = ledgerConfig(b.ledger.Addr, password).FormatDSN()
	// These settings are made after every start, before the server counts as
	// ready. The last one makes it count commits, which env/usage reads.
	settings := append(ledgerDurability(b.spec), "SET GLOBAL innodb_monitor_enable='trx_rw_commits'")
	b.ledger.ready = func(ctx context.Context) error { return ping(ctx, b.ledgerDSN, settings...) }
	return b.launch(ctx, b.ledger, initSQL(password))
}

// initSQL returns SQL that creates the database and its user. The user connects
// over TCP and may do everything, because some faults are injected with SQL.
// Each statement is on one line, as an init file needs it.
func initSQL(password string) string {
	return fmt.Sprintf(`CREATE DATABASE %[1]s;
CREATE USER '%[1]s'@'%%' IDENTIFIED BY '%[2]s';
GRANT ALL ON *.* TO '%[1]s'@'%%' WITH GRANT OPTION;
`, database, password)
}

func ledgerConfig(addr, password string) *mysql.Config {
	c := mysql.NewConfig()
	c.Net, c.Addr, c.DBName = "tcp", addr, database
	c.User, c.Passwd = database, password
	return c
}

// errUnknownVariable matches ER_UNKNOWN_SYSTEM_VARIABLE.
var errUnknownVariable = &mysql.MySQLError{Number: 1193}

// ping checks that the ledger accepts its user and answers, and then runs the
// statements.
func ping(ctx context.Context, dsn string, statements ...string) error {
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return err
	}
	defer db.Close()
	if err := db.PingContext(ctx); err != nil {
		return err
	}
	for _, s := range statements {
		_, err := db.ExecContext(ctx, s)
		if s == bufferedLog && errors.Is(err, errUnknownVariable) {
			continue
		}
		if err != nil {
			return fmt.Errorf("%s: %w", s, err)
		}
	}
	return nil
}

// randomHex returns n random bytes in hexadecimal.
func randomHex(n int) string {
	b := make([]byte, n)
	rand.Read(b) // never fails: it would end the program
	return hex.EncodeToString(b)
}
