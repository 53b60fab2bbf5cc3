package database

import (
	"cmp"
	"context"
	"crypto/tls"
	"database/sql"
	"errors"
	"io/fs"
	"maps"
	"net/url"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/stdlib"
)

func parsePostgres(u *url.URL) (Address, error) {
	c, err := ParsePostgresConfig(u.String())
	if file, ok := errors.AsType[*fs.PathError](err); ok { // a file such as sslrootcert is unreadable
		return Address{}, file
	}
	if err != nil {
		return Address{}, parameterAtFault(u.Query(), func(query string) bool {
			trial := *u
			trial.RawQuery = query
			_, err := ParsePostgresConfig(trial.String())
			return err == nil
		})
	}
	a := Address{Engine: Postgres, Database: c.Database, Connector: postgresConnector{*u, c}}
	a.settings = slices.DeleteFunc(slices.Sorted(maps.Keys(c.RuntimeParams)), func(name string) bool {
		return !u.Query().Has(name)
	})
	_, a.Addr = pgconn.NetworkAddress(c.Host, c.Port)
	plaintext := func(f *pgconn.FallbackConfig) bool { return f.TLSConfig == nil }
	if c.TLSConfig != nil && !slices.ContainsFunc(c.Fallbacks, plaintext) {
		a.TLS = c.TLSConfig
		a.VerifiesTLS = !a.TLS.InsecureSkipVerify || a.TLS.VerifyPeerCertificate != nil
	}
	return a, nil
}

type postgresConnector struct {
	url    url.URL
	config *pgx.ConnConfig
}

func (p postgresConnector) Open(o Options) (*sql.DB, error) {
	c := p.config.Copy()
	c.DefaultQueryExecMode = pgx.QueryExecModeSimpleProtocol
	c.RuntimeParams["client_encoding"] = "UTF8" // required by that mode
	c.RuntimeParams["application_name"] = cmp.Or(c.RuntimeParams["application_name"], "lockcost")
	c.ConnectTimeout = cmp.Or(c.ConnectTimeout, o.Timeout) // includes the login
	c.Tracer = queryTimeout(o.Timeout)
	_, addr := pgconn.NetworkAddress(c.Host, c.Port)
	LimitPostgres(c, limiterOf(addr))
	c.DialFunc = o.wrap(c.DialFunc)
	return stdlib.OpenDB(*c, stdlib.OptionShouldPing(isReadable)), nil
}

func (p postgresConnector) Credentials() (user, password string) {
	return p.config.User, p.config.Password
}

func (p postgresConnector) WithAddr(proxy string) string {
	u := p.url
	u.Host = proxy
	return u.String()
}

func (p postgresConnector) WithCA(file string) (string, error) {
	u := p.url
	if u.Query().Has("sslrootcert") {
		return u.String(), nil
	}
	escaped := strings.ReplaceAll(url.QueryEscape(file), "+", "%20") // libpq takes + literally
	u.RawQuery = strings.TrimPrefix(u.RawQuery+"&sslrootcert="+escaped, "&")
	_, err := parsePostgres(&u)
	return u.String(), err
}

// isReadable reports whether the server has closed an idle connection or sent an error on
// it. The driver's default is to ping every connection that was idle for a second, which
// would add a round trip to the measured job.
func isReadable(_ context.Context, p stdlib.ShouldPingParams) (readable bool) {
	conn := p.Conn.PgConn().Conn()
	if encrypted, ok := conn.(*tls.Conn); ok {
		conn = encrypted.NetConn()
	}
	socket, ok := conn.(syscall.Conn)
	if !ok {
		return false
	}
	raw, err := socket.SyscallConn()
	if err == nil {
		err = raw.Control(func(fd uintptr) {
			_, _, err := syscall.Recvfrom(int(fd), make([]byte, 1), syscall.MSG_PEEK)
			readable = !errors.Is(err, syscall.EAGAIN)
		})
	}
	return readable || err != nil
}

// queryTimeout gives a deadline to queries that have none, since pgx has no read timeout. 0 gives none.
type queryTimeout time.Duration

type cancelKey struct{}

func (d queryTimeout) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	if _, ok := ctx.Deadline(); ok || d == 0 {
		return ctx
	}
	ctx, cancel := context.WithTimeout(ctx, time.Duration(d))
	return context.WithValue(ctx, cancelKey{}, cancel)
}

func (queryTimeout) TraceQueryEnd(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryEndData) {
	if cancel, ok := ctx.Value(cancelKey{}).(context.CancelFunc); ok {
		cancel()
	}
}
