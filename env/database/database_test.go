package database

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// parsed is the comparable part of an Address.
type parsed struct {
	Engine                   Engine
	Addr, Database, Password string
	TLS, Verifies            bool
}

func mustParse(t *testing.T, dsn string) parsed {
	t.Helper()
	a, err := Parse(dsn)
	if err != nil {
		t.Fatalf("Parse(%q): %v", dsn, err)
	}
	p := parsed{Engine: a.Engine, Addr: a.Addr, Database: a.Database, TLS: a.TLS != nil, Verifies: a.VerifiesTLS}
	switch c := a.Connector.(type) {
	case mysqlConnector:
		p.Password = c.config.Passwd
	case postgresConnector:
		p.Password = c.config.Password
	}
	return p
}

var validAddresses = map[string]parsed{
	"u:p/@?@tcp(h:1)/d":                      {MySQL, "h:1", "d", "p/@?", false, false},
	"u:p@unix(/run/s)/d":                     {MySQL, "/run/s", "d", "p", false, false},
	"mysql://u:p%2F@h/d":                     {MySQL, "h:3306", "d", "p/", false, false},
	"mysql://h/d?user=u&password=p":          {MySQL, "h:3306", "d", "p", false, false},
	"mariadb://u:p@[::1]:1/d?tls=true":       {MySQL, "[::1]:1", "d", "p", true, true},
	"mysql://u:p@h/d?ssl-mode=REQUIRED":      {MySQL, "h:3306", "d", "p", true, false},
	"mysql://u:p@h/d?ssl-mode=PREFERRED":     {MySQL, "h:3306", "d", "p", false, false},
	"postgres://u:p@q@h/d":                   {Postgres, "h:5432", "d", "p@q", false, false},
	"postgresql://u:p@h:1/d?sslmode=require": {Postgres, "h:1", "d", "p", true, false},
	"postgres://u:p@h/d?sslmode=verify-full": {Postgres, "h:5432", "d", "p", true, true},
}

func TestParse(t *testing.T) {
	for dsn, want := range validAddresses {
		if diff := cmp.Diff(want, mustParse(t, dsn)); diff != "" {
			t.Errorf("Parse(%q) (-want +got):\n%s", dsn, diff)
		}
		a, _ := Parse(dsn)
		want.Addr = "proxy:2"
		if diff := cmp.Diff(want, mustParse(t, a.WithAddr(want.Addr))); diff != "" {
			t.Errorf("%q via a proxy (-want +got):\n%s", dsn, diff)
		}
	}
}

func TestParse_Errors(t *testing.T) {
	for dsn, want := range map[string]string{
		"":                                             "no database",
		"mysql://u:secret@h":                           "no database",
		"postgres://u:secret@h":                        "no database",
		"u:secret/d":                                   "malformed",
		"u:secret@h:1/d":                               "malformed",
		"host=h password=secret":                       "malformed",
		"postgres://u:secret@h:port/d":                 "malformed",
		"postgres://u:1/secret@h/d":                    "percent-encode",
		"mysql://u:%secret@h/d":                        "percent-encode",
		"redis://u:secret@h/0":                         "unsupported scheme redis://",
		"mysql://u:p@h/d?ssl-mode=secret":              "parameter",
		"mysql://u:secret@h/d?ssl-ca=/missing":         "/missing",
		"mysql://u:secret@h/d?ssl-cert=/missing":       "/missing",
		"mysql://u:secret@h/d?strict=1":                "parameter",
		"postgres://u:p@h/d?sslmode=secret":            "parameter",
		"postgres://u:secret@h/d?sslrootcert=/missing": "/missing",
	} {
		_, err := Parse(dsn)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "secret") {
			t.Errorf("Parse(%q) = %v, want an error with %q and no password", dsn, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for dsn := range validAddresses {
		f.Add(dsn)
	}
	f.Fuzz(func(t *testing.T, dsn string) {
		if a, err := Parse(dsn); err == nil && (a.Connector == nil || a.Database == "") {
			t.Errorf("Parse(%q) = %+v, want a connector and a database", dsn, a)
		}
	})
}

// An escaped password arrives intact, and an unescaped one never ends up in a message.
func FuzzParse_Password(f *testing.F) {
	for _, seed := range []string{"", "1/", "@h/d?", "#", "%", ")/", " +:"} {
		f.Add(seed, seed)
	}
	f.Fuzz(func(t *testing.T, before, after string) {
		password := before + "secret" + after
		if strings.Contains(password, "\x00") {
			t.Skip("PostgreSQL does not allow NUL")
		}
		for _, scheme := range []string{"mysql://", "postgres://"} {
			dsn := scheme + url.UserPassword("u", password).String() + "@h/d"
			if got := mustParse(t, dsn).Password; got != password {
				t.Errorf("Parse(%q): password = %q, want %q", dsn, got, password)
			}
			dsn = scheme + "u:" + password + "@h/d"
			a, err := Parse(dsn)
			if shown := fmt.Sprint(a.Addr, a.Database, err); strings.Contains(shown, "secret") {
				t.Errorf("Parse(%q) exposes the password: %s", dsn, shown)
			}
		}
	})
}
