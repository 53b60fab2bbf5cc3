package database

import (
	"cmp"
	"errors"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgservicefile"
	"github.com/jackc/pgx/v5"

	"lockcost/env/userfile"
)

// ParsePostgresConfig is like pgx.ParseConfig for a URL, but first refuses a file that is too large. pgx reads the
// files of libpq itself, wherever they are named, and has no limit.
func ParsePostgresConfig(dsn string) (*pgx.ConnConfig, error) {
	_, rawQuery, _ := strings.Cut(dsn, "?")
	query, _ := url.ParseQuery(strings.NewReplacer("+", "%2B", ";", "%3B").Replace(rawQuery)) // literal to libpq
	var service map[string]string
	setting := func(name string) string { // in libpq's order of precedence
		if values := query[name]; values != nil {
			return values[len(values)-1]
		}
		return cmp.Or(service[name], os.Getenv("PG"+strings.ToUpper(name)))
	}
	home, _ := os.UserHomeDir()
	for _, f := range []struct{ name, usual string }{
		{"servicefile", ".pg_service.conf"}, // first, because it can name the others
		{"passfile", ".pgpass"},
		{"sslrootcert", ".postgresql/root.crt"},
		{"sslcert", ".postgresql/postgresql.crt"},
		{"sslkey", ".postgresql/postgresql.key"},
	} {
		content, err := userfile.Read(cmp.Or(setting(f.name), filepath.Join(home, f.usual)))
		if errors.Is(err, userfile.ErrTooLarge) { // pgx knows which other errors matter
			return nil, err
		}
		if f.name == "servicefile" {
			service = serviceSettings(string(content), setting("service"))
		}
	}
	return pgx.ParseConfig(dsn)
}

// serviceSettings returns the settings of one service in a connection service file, or nil if it has none.
func serviceSettings(content, name string) map[string]string {
	file, err := pgservicefile.ParseServicefile(strings.NewReader(content))
	if err != nil {
		return nil
	}
	service, err := file.GetService(name)
	if err != nil {
		return nil
	}
	return service.Settings
}
