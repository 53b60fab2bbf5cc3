package database

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

// parameterAtFault returns an error that names a parameter which accepts rejects by itself, or else errParameter.
// accepts gets an encoded query. The parsers' own errors may quote a password.
func parameterAtFault(query url.Values, accepts func(query string) bool) error {
	for _, name := range slices.Sorted(maps.Keys(query)) {
		if accepts("") && !accepts(url.Values{name: query[name]}.Encode()) {
			return fmt.Errorf("the driver does not accept the parameter %q with this value", name)
		}
	}
	return errParameter
}

// rejectedSetting returns advice if a server's error may be due to one of a.settings, and otherwise "".
func (a Address) rejectedSetting(err error) string {
	my, _ := errors.AsType[*mysql.MySQLError](err)
	pg, _ := errors.AsType[*pgconn.PgError](err)
	switch {
	case len(a.settings) == 0:
		return ""
	case my != nil && slices.Contains([]uint16{1054, 1064, 1193, 1231, 1232}, my.Number): // syntax, name or value
	case pg != nil && slices.Contains([]string{"08P01", "22023", "42704"}, pg.Code): // PgBouncer's, value or name
	default:
		return ""
	}
	_, message := reply(err)
	suspects := slices.DeleteFunc(slices.Clone(a.settings), func(name string) bool {
		return !strings.Contains(strings.ToLower(message), strings.ToLower(name))
	})
	if len(suspects) == 0 {
		suspects = a.settings
	}
	advice := ": the driver sends a parameter that it does not know to the server, so remove " +
		strings.Join(suspects, " or ") + " from the address"
	if strings.Contains(strings.ToLower(strings.Join(suspects, " ")), "ssl") {
		advice += "; for TLS, write " + map[Engine]string{MySQL: "tls=true", Postgres: "sslmode=verify-full"}[a.Engine]
	}
	return advice
}
