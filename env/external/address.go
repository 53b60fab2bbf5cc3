package external

import (
	"cmp"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"lockcost/env"
)

// addressFormat is the address syntax of one kind of server: host:port, or a URL with
// credentials.
type addressFormat struct {
	scheme, tlsScheme string // empty if unsupported
	port              string // the default port
	databases         bool   // the URL path may be a database number
	socket            bool   // unix:// is accepted
	passwordFile      bool   // there is a password file, so an address with a user needs no password
}

var (
	redisFormat    = addressFormat{scheme: "redis", tlsScheme: "rediss", port: "6379", databases: true, socket: true}
	sentinelFormat = addressFormat{scheme: "redis", tlsScheme: "rediss", port: "26379", databases: true}
)

// endpoint is a parsed address.
type endpoint struct {
	addr               string // host:port, or the path of a Unix socket
	username, password string
	db                 int
	hasDB              bool // the address names its database, which may be 0
	tls, plain         bool // from the URL; both false for host:port
}

// parse parses the address s. Its errors never quote s, because a malformed address may have a password anywhere.
func (f addressFormat) parse(s string) (e endpoint, err error) {
	want := errors.New("want host:port")
	if f.scheme != "" {
		want = fmt.Errorf("want host:port, or %s://user:password@host:port with the password percent-encoded", f.scheme)
	}
	scheme, rest, isURL := strings.Cut(s, "://")
	if scheme = strings.ToLower(scheme); f.scheme == "redis" {
		scheme = strings.Replace(scheme, "valkey", "redis", 1)
	}
	switch {
	case isURL && scheme == "unix":
		return f.parseSocket(s)
	case env.IsSocket(s) && f.socket:
		return e, errors.New("write a Unix socket as unix:///path")
	case s == "" || s[0] == ':':
		return e, errors.New("missing host: want host:port")
	case !isURL && strings.ContainsAny(s, "@/"):
		return e, want
	case !isURL:
		e.addr, err = withPort(s, f.port)
		return e, err
	case scheme != f.scheme && scheme != f.tlsScheme:
		return e, want
	case unescaped(rest):
		return e, errUnescaped
	case strings.Contains(rest, "?"):
		return e, errors.New("parameters are not supported: remove the ? and what follows it; for TLS, see --tls-ca")
	}
	u, err := url.Parse("x://" + rest)
	if err != nil || u.Hostname() == "" || u.Fragment != "" {
		return e, want
	}
	e = endpoint{username: u.User.Username(), tls: scheme == f.tlsScheme, plain: scheme == f.scheme}
	if e.password, err = f.password(u.User, scheme+"://%s@host:port"); err != nil {
		return endpoint{}, err
	}
	if path := strings.Trim(u.Path, "/"); path != "" {
		if e.db, err = strconv.Atoi(path); err != nil || e.db < 0 || !f.databases {
			return e, want
		}
		e.hasDB = true
	}
	e.addr, err = withPort(u.Host, f.port)
	return e, err
}

// parseSocket parses unix://user:password@/path?db=N, in which only the path is required.
func (f addressFormat) parseSocket(s string) (e endpoint, err error) {
	if !f.socket {
		return e, errors.New("this server needs TCP: want host:port")
	}
	want := errors.New("want unix:///path, or unix://user:password@/path?db=N with the password percent-encoded")
	u, err := url.Parse(s)
	if err != nil || u.Host != "" || u.Fragment != "" || !env.IsSocket(u.Path) || strings.Contains(u.Path, "@") {
		return e, want
	}
	e = endpoint{addr: u.Path, username: u.User.Username(), plain: true}
	if u.RawQuery != "" {
		number, found := strings.CutPrefix(u.RawQuery, "db=")
		if e.db, err = strconv.Atoi(number); err != nil || !found || e.db < 0 {
			return endpoint{}, want
		}
		e.hasDB = true
	}
	e.password, err = f.password(u.User, "unix://%s@/path")
	return e, err
}

// password returns the password of a URL. example is such a URL, with %s in place of the credentials.
func (f addressFormat) password(user *url.Userinfo, example string) (string, error) {
	password, given := user.Password()
	if user.Username() != "" && !given && !f.passwordFile {
		// redis-cli reads a lone name as the password, and go-redis as the user.
		return "", fmt.Errorf("missing colon before the @: want "+example+", or "+example, ":password", "user:password")
	}
	return password, nil
}

var errUnescaped = errors.New("the user and password must be percent-encoded: " +
	"write % as %25, / as %2F, ? as %3F, # as %23, @ as %40, : as %3A, a comma as %2C and a space as %20")

// unescaped reports whether the userinfo needs percent-encoding. Without it, part of the
// password could be parsed as the host. rest is the URL without its scheme.
func unescaped(rest string) bool {
	end := strings.LastIndex(rest, "@")
	if end < 0 {
		return false
	}
	user := rest[:end]
	_, err := url.Parse("redis://" + user + "@host")
	return err != nil || strings.ContainsAny(user, "/?#")
}

// withPort validates host[:port] and returns host:port.
func withPort(addr, defaultPort string) (string, error) {
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		host = strings.Trim(addr, "[]")
	}
	addr = net.JoinHostPort(host, cmp.Or(port, defaultPort))
	if _, err := netip.ParseAddr(host); err != nil && strings.ContainsAny(host, ":, ") || !isHostPort(addr) {
		return "", errors.New("want one host:port, with a port from 1 to 65535")
	}
	return addr, nil
}

// group is a set of servers that share credentials, TLS settings and database.
type group struct {
	env.Access
	db        int
	dbKnown   bool        // set once the database is decided
	tlsConfig *tls.Config // becomes Access.TLS if the addresses ask for TLS
	tlsKnown  bool        // set once the first address has decided whether TLS is used
}

// addAll parses addresses into g and returns them as host:port. server names them in errors.
func (g *group) addAll(server string, f addressFormat, inputs []string) (addrs []string, err error) {
	before := len(g.Addrs)
	for i, s := range inputs {
		if err := g.add(f, s); err != nil {
			return nil, fmt.Errorf("the address of %s %d: %w", server, i+1, err)
		}
	}
	return slices.Clone(g.Addrs[before:]), nil
}

func (g *group) add(f addressFormat, s string) error {
	e, err := f.parse(s)
	switch {
	case err != nil:
		return err
	case e.tls && !g.tlsKnown:
		g.TLS = g.tlsConfig
	case e.tls && g.TLS == nil, e.plain && g.TLS != nil:
		return fmt.Errorf("TLS must be used with every server or with none: %s:// for all, or %s://", f.tlsScheme, f.scheme)
	}
	g.tlsKnown = true
	if e.username == "" && e.password == g.Password {
		e.username = g.Username // it is enough that one address names the user
	}
	if e.username+e.password != "" {
		if g.Username+g.Password != "" && (e.username != g.Username || e.password != g.Password) {
			return errors.New("all servers must have the same user and password")
		}
		g.Username, g.Password = e.username, e.password
	}
	if e.hasDB {
		if g.dbKnown && e.db != g.db {
			return fmt.Errorf("all Redis servers share one database number, but it has %d and another has %d", e.db, g.db)
		}
		g.db, g.dbKnown = e.db, true
	}
	g.Addrs = append(g.Addrs, e.addr)
	return nil
}

// loginPassword returns the password to send to Redis servers or Sentinels. With an empty one, most clients do not log
// in at all, and stay the user default. An ACL user with nopass accepts any password, and all other users refuse this.
func (g *group) loginPassword() string {
	if g.Password == "" && g.Username != "" && g.Username != "default" {
		return "nopass"
	}
	return g.Password
}

// isHostPort reports whether addr has both a host and a valid port.
func isHostPort(addr string) bool {
	host, port, _ := net.SplitHostPort(addr)
	n, err := strconv.ParseUint(port, 10, 16)
	return host != "" && err == nil && n > 0
}
