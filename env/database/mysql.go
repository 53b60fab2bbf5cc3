package database

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"fmt"
	"net"
	"net/url"
	"os"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// sslModes maps the ssl-mode of MySQL's own URLs to the driver's tls parameter.
var sslModes = map[string]string{
	"DISABLED": "false", "PREFERRED": "preferred", "REQUIRED": "skip-verify",
	"VERIFY_CA": "true", "VERIFY_IDENTITY": "true",
}

func parseMySQLURL(u *url.URL) (Address, error) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil || u.Hostname() == "" {
		return Address{}, errMalformed
	}
	if query.Has("ssl-mode") {
		mode, ok := sslModes[strings.ToUpper(query.Get("ssl-mode"))]
		if !ok {
			return Address{}, errParameter
		}
		query.Set("tls", mode)
		query.Del("ssl-mode")
	}
	c := mysql.NewConfig()
	c.Net = "tcp"
	c.Addr = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "3306"))
	c.DBName = strings.TrimPrefix(u.Path, "/")
	c.User = cmp.Or(query.Get("user"), u.User.Username())
	password, _ := u.User.Password()
	c.Passwd = cmp.Or(query.Get("password"), password)
	query.Del("user") // the driver would send unknown parameters as SET statements
	query.Del("password")
	a, err := parseMySQL(c.FormatDSN() + "?" + query.Encode())
	if err != nil {
		return Address{}, errParameter
	}
	return a, nil
}

func parseMySQL(dsn string) (_ Address, err error) {
	defer func() {
		if recover() != nil { // ParseDSN panics on the removed parameter "strict"
			err = errParameter
		}
	}()
	c, err := mysql.ParseDSN(dsn)
	if err != nil || c.Net != "unix" && !strings.HasPrefix(c.Net, "tcp") {
		return Address{}, errMalformed
	}
	a := Address{Engine: MySQL, Addr: c.Addr, Database: c.DBName, Connector: mysqlConnector{c}}
	if c.TLS != nil && !c.AllowFallbackToPlaintext {
		a.TLS = c.TLS
		a.VerifiesTLS = !c.TLS.InsecureSkipVerify
	}
	return a, nil
}

type mysqlConnector struct{ config *mysql.Config }

func (m mysqlConnector) Open(o Options) (*sql.DB, error) {
	c := m.config.Clone()
	c.InterpolateParams = true
	c.Logger = &mysql.NopLogger{}
	c.DialFunc = o.Dial
	c.Timeout = cmp.Or(c.Timeout, dialTimeout)
	c.ReadTimeout = cmp.Or(c.ReadTimeout, o.Timeout)
	c.WriteTimeout = cmp.Or(c.WriteTimeout, o.Timeout)
	if c.Params == nil {
		c.Params = map[string]string{}
	}
	// Whatever the server's defaults, a single statement must commit at once, and COMMIT
	// must not chain another transaction.
	c.Params["autocommit"] = "1"
	c.Params["completion_type"] = "0"
	connector, err := mysql.NewConnector(c)
	if err != nil {
		return nil, err
	}
	return sql.OpenDB(connector), nil
}

func (m mysqlConnector) Credentials() (user, password string) { return m.config.User, m.config.Passwd }

func (m mysqlConnector) WithAddr(proxy string) string {
	c := m.config.Clone()
	c.Net = "tcp"
	c.Addr = proxy
	return c.FormatDSN()
}

func (m mysqlConnector) WithCA(file string) (string, error) {
	pem, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(pem) {
		return "", fmt.Errorf("%s contains no PEM certificate", file)
	}
	c := m.config.Clone()
	c.TLSConfig = "ca:" + file // a DSN can only name an entry in the driver's registry
	return c.FormatDSN(), mysql.RegisterTLSConfig(c.TLSConfig, &tls.Config{RootCAs: roots})
}
