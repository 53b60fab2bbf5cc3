package external

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"regexp"

	"lockcost/env/database"
)

// parseDatabase parses the address of an SQL database, and returns it with --tls-ca if it verifies its server. It does
// not get --tls-cert, because a MariaDB without a CA disconnects a client that presents one.
func (p Backend) parseDatabase(dsn string) (string, database.Address, error) {
	address, err := database.Parse(dsn)
	if err == nil && address.VerifiesTLS && p.TLS.CA != "" {
		dsn, err = address.WithCA(p.TLS.CA)
	}
	return dsn, address, err
}

var postgresURL = regexp.MustCompile(`(?i)^postgres(ql)?://`)

// parsePostgres is like parseDatabase, but neither accepts nor suggests MySQL.
func (p Backend) parsePostgres(dsn string) (string, database.Address, error) {
	if !postgresURL.MatchString(dsn) {
		return "", database.Address{}, errors.New("want " + database.PostgresFormat)
	}
	return p.parseDatabase(dsn)
}

// explainDatabase turns an error of the database at an address into one line of advice about the named server.
func explainDatabase(server string, address database.Address, err error) error {
	if errors.As(err, new(*tls.CertificateVerificationError)) {
		return fmt.Errorf("%w; or accept any certificate with ?tls=skip-verify (MySQL) or ?sslmode=require",
			explainTLS(server, err))
	}
	return cmp.Or(explainTLS(server, err), address.ExplainAs(server, err))
}
