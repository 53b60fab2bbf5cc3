// Package database connects to the SQL server that holds the ledger. It hides how MySQL
// and PostgreSQL differ in addresses, drivers and error codes. Its errors never contain a
// password.
package database

import (
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"net"
	"time"
)

// Engine is a family of servers with one wire protocol and SQL dialect.
type Engine string

// The engines, named like their URL schemes.
const (
	MySQL    Engine = "mysql" // also MariaDB
	Postgres Engine = "postgres"
)

// Format describes the addresses that Parse accepts, for messages, and PostgresFormat those of PostgreSQL.
const (
	Format         = PostgresFormat + " or mysql://…"
	PostgresFormat = "postgres://user:password@host:port/database"
)

// Address is a parsed data source name (DSN).
type Address struct {
	Engine      Engine
	Addr        string // host:port, or the path of a Unix socket
	Database    string
	TLS         *tls.Config // nil unless the DSN requires TLS
	VerifiesTLS bool        // whether it also requires a valid server certificate
	Connector

	settings []string // the parameters that the driver does not know, and sends to the server
}

// Connector is the engine-specific part of an Address.
type Connector interface {
	// Open returns a pool without connecting. Parameters are interpolated by the client,
	// so each statement takes exactly one round trip.
	Open(Options) (*sql.DB, error)
	// Credentials returns the user and the password.
	Credentials() (user, password string)
	// WithAddr returns a DSN that reaches the database through the proxy at host:port.
	WithAddr(proxy string) string
	// WithCA returns a DSN that verifies the server against the CAs in a PEM file, unless it names its own.
	WithCA(file string) (string, error)
}

// Options configure a pool.
type Options struct {
	// Timeout bounds each statement even if its context has no deadline. It is required.
	Timeout time.Duration
	// Wrap, if not nil, replaces each new connection. It closes the connection if it fails.
	Wrap func(net.Conn) (net.Conn, error)
}

const dialTimeout = 5 * time.Second

// The drivers' parse errors are dropped, because they can quote the password.
var (
	errMalformed = errors.New("malformed address: want " + Format)
	errEscaping  = errors.New("percent-encode the password: %2F for /, %3F for ?, %23 for #, %40 for @, %25 for %")
	errParameter = errors.New("invalid port or parameter in the address")
)

// QueryMap runs a query whose rows are pairs of a name and a value.
func QueryMap(ctx context.Context, db *sql.DB, query string) (map[string]string, error) {
	rows, err := db.QueryContext(ctx, query)
	if err != nil {
		return nil, err
	}
	defer rows.Close()
	values := map[string]string{}
	for rows.Next() {
		var name, value string
		if err := rows.Scan(&name, &value); err != nil {
			return nil, err
		}
		values[name] = value
	}
	return values, rows.Err()
}
