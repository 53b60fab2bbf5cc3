package database

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"

	"lockcost/env/connlimit"
	"lockcost/env/poll"
)

func parseMySQLURL(u *url.URL) (Address, error) {
	query, err := url.ParseQuery(u.RawQuery)
	if err != nil || u.Hostname() == "" {
		return Address{}, errMalformed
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
	parse := func(query string) (Address, error) {
		return parseMySQL(c.FormatDSN() + "?" + strings.ReplaceAll(query, "%2C", ",")) // it splits charset undecoded
	}
	a, err := parse(query.Encode())
	if errors.Is(err, errMalformed) || errors.Is(err, errParameter) {
		return Address{}, parameterAtFault(query, func(query string) bool { _, err := parse(query); return err == nil })
	}
	return a, err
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
	ssl := takeSSLOptions(c)
	if err := ssl.apply(c); err != nil {
		return Address{}, err
	}
	a := Address{Engine: MySQL, Addr: c.Addr, Database: c.DBName, Connector: mysqlConnector{c, ssl}}
	a.settings = slices.Sorted(maps.Keys(c.Params))
	if c.TLS != nil && !c.AllowFallbackToPlaintext {
		a.TLS = c.TLS
		a.VerifiesTLS = !c.TLS.InsecureSkipVerify || c.TLS.VerifyConnection != nil
	}
	return a, nil
}

type mysqlConnector struct {
	config *mysql.Config
	ssl    sslOptions
}

func (m mysqlConnector) Open(o Options) (*sql.DB, error) {
	c := m.config.Clone()
	c.InterpolateParams = true
	c.Logger = &mysql.NopLogger{}
	dialer := &net.Dialer{Timeout: cmp.Or(c.Timeout, dialTimeout)}
	c.DialFunc = o.wrap(mysqlDialer(c.Addr, dialer))
	c.Timeout = max(dialer.Timeout, o.Timeout) // includes the wait for the limiter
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

// maxLingering is the number of closed connections that a MySQL server may still have when another is opened. A stopped
// server counts each login that was abandoned meanwhile, and bans the client's whole host after max_connect_errors of
// them, which is 100 by default.
const maxLingering = 32

func mysqlDialer(server string, d *net.Dialer) connlimit.DialFunc {
	limiter := limiterOf(server)
	dial := limiter.Dialer(server, d)
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		for limiter.Lingering() >= maxLingering {
			if poll.Sleep(ctx, 10*time.Millisecond) != nil {
				return nil, fmt.Errorf("%s has not let go of the connections that timed out: %w", server, ctx.Err())
			}
		}
		return dial(ctx, network, addr)
	}
}

func (m mysqlConnector) Credentials() (user, password string) { return m.config.User, m.config.Passwd }

func (m mysqlConnector) WithAddr(proxy string) string {
	c := m.withSSLOptions()
	c.Net = "tcp"
	c.Addr = proxy
	return c.FormatDSN()
}

func (m mysqlConnector) WithCA(file string) (string, error) {
	c := m.withSSLOptions()
	c.Params["ssl-ca"] = cmp.Or(c.Params["ssl-ca"], file)
	_, err := parseMySQL(c.FormatDSN())
	return c.FormatDSN(), err
}

// withSSLOptions returns a copy of the configuration whose DSN includes the TLS options.
func (m mysqlConnector) withSSLOptions() *mysql.Config {
	c := m.config.Clone()
	c.Params = maps.Clone(m.ssl)
	maps.Copy(c.Params, m.config.Params)
	return c
}
