package external

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"

	"lockcost/env"

	"github.com/go-sql-driver/mysql"
)

const dsnFormat = "user:password@tcp(host:port)/database"

// The error numbers with which MySQL and MariaDB refuse a connection.
const (
	errTooManyConnections = 1040
	errDatabaseDenied     = 1044
	errAccessDenied       = 1045
	errUnknownDatabase    = 1049
	errHostDenied         = 1130
	errTLSRequired        = 3159
)

// checkLedger pings the ledger and returns its address. Its errors never quote the
// password.
func checkLedger(ctx context.Context, dsn string) (addr string, err error) {
	c, err := mysql.ParseDSN(dsn)
	if err != nil {
		return "", errors.New("the ledger's data source name cannot be read: want " + dsnFormat)
	}
	server := "ledger at " + c.Addr
	if c.DBName == "" {
		return "", fmt.Errorf("%s: its data source name names no database: want %s", server, dsnFormat)
	}
	db, err := env.OpenLedger(dsn)
	if err != nil {
		return "", fmt.Errorf("%s: %w: want %s", server, err, dsnFormat)
	}
	defer db.Close()
	if err := db.PingContext(ctx); err != nil {
		return "", explainLedger(server, c, err)
	}
	return c.Addr, nil
}

func explainLedger(server string, c *mysql.Config, err error) error {
	var serverErr *mysql.MySQLError
	if errors.Is(err, mysql.ErrNoTLS) {
		return fmt.Errorf("%s has no TLS: leave tls=%s out of its data source name", server, c.TLSConfig)
	}
	if !errors.As(err, &serverErr) {
		if errors.Is(err, driver.ErrBadConn) || errors.Is(err, mysql.ErrInvalidConn) {
			return fmt.Errorf("%s closes the connection: is it a MySQL or MariaDB?", server)
		}
		return explainNetwork(server, err, c.TLS)
	}
	switch serverErr.Number {
	case errAccessDenied:
		if c.TLS == nil { // MariaDB, and every server for a user with REQUIRE SSL
			return fmt.Errorf("%s rejects user %q or the password, or accepts them only over TLS: "+
				"then add ?tls=true to its data source name", server, c.User)
		}
		return fmt.Errorf("%s rejects user %q or the password", server, c.User)
	case errDatabaseDenied:
		return fmt.Errorf("%s denies user %q access to database %q: see GRANT", server, c.User, c.DBName)
	case errUnknownDatabase:
		return fmt.Errorf("%s has no database %q: CREATE DATABASE %s, or name another", server, c.DBName, c.DBName)
	case errHostDenied:
		return fmt.Errorf("%s does not accept user %q from this machine: see CREATE USER", server, c.User)
	case errTLSRequired:
		return fmt.Errorf("%s requires TLS: add ?tls=true to its data source name", server)
	case errTooManyConnections:
		return fmt.Errorf("%s has reached max_connections", server)
	}
	return fmt.Errorf("%s replied %q", server, firstLine(serverErr.Error()))
}

// tlsConfigName is the name of our TLS settings in the driver.
const tlsConfigName = "lockcost"

// verifiesTLS reports whether a data source name asks for TLS that verifies the
// server.
func verifiesTLS(dsn string) bool {
	c, err := mysql.ParseDSN(dsn)
	return err == nil && dsn != "" && c.TLSConfig == "true"
}

// secureLedger returns the ledger's data source name. If it says tls=true and
// p.TLS.CA is given, that CA verifies the server. The driver accepts only names
// of TLS settings, which it stores for the whole process. Only Redis gets our
// client certificate: a MariaDB without a CA closes the connection if a client
// sends one.
func (p Provider) secureLedger() (dsn string, err error) {
	if p.TLS.CA == "" || !verifiesTLS(p.Ledger) {
		return p.Ledger, nil
	}
	tlsConfig, err := TLSFiles{CA: p.TLS.CA}.load()
	if err != nil {
		return "", err
	}
	if err := mysql.RegisterTLSConfig(tlsConfigName, tlsConfig); err != nil {
		return "", fmt.Errorf("the ledger's TLS: %w", err)
	}
	c, err := mysql.ParseDSN(p.Ledger)
	if err != nil {
		return "", errors.New("the ledger's data source name cannot be read: want " + dsnFormat)
	}
	c.TLSConfig, c.TLS = tlsConfigName, nil
	return c.FormatDSN(), nil
}

// ledgerUsesTLS reports whether a data source name asks for TLS.
func ledgerUsesTLS(dsn string) bool {
	c, err := mysql.ParseDSN(dsn)
	return err == nil && (c.TLS != nil || c.TLSConfig != "")
}
