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
	_, message := reply(err)
	// A server has many errors for a setting that is global, read-only or privileged, and all of them quote its name.
	suspects := a.settingsIn(message, `'`, `"`)
	my, _ := errors.AsType[*mysql.MySQLError](err)
	pg, _ := errors.AsType[*pgconn.PgError](err)
	if len(suspects) == 0 && (my != nil && slices.Contains(mysqlSettingErrors, my.Number) ||
		pg != nil && slices.Contains(postgresSettingErrors, pg.Code)) {
		if suspects = a.settingsIn(message, ""); len(suspects) == 0 {
			suspects = a.settings
		}
	}
	if len(suspects) == 0 {
		return ""
	}
	advice := ": the driver sends a parameter that it does not know to the server, so remove " +
		strings.Join(suspects, " or ") + " from the address"
	if strings.Contains(strings.ToLower(strings.Join(suspects, " ")), "ssl") {
		advice += "; for TLS, write " + map[Engine]string{MySQL: "tls=true", Postgres: "sslmode=verify-full"}[a.Engine]
	}
	return advice
}

// These errors may be due to a setting even if they do not quote its name.
var (
	mysqlSettingErrors    = []uint16{1054, 1064, 1193, 1231, 1232} // syntax, name or value
	postgresSettingErrors = []string{"08P01", "22023", "42704"}    // PgBouncer's, value or name
)

// settingsIn returns those of a.settings that a message has between two of the same quotes.
func (a Address) settingsIn(message string, quotes ...string) []string {
	return slices.DeleteFunc(slices.Clone(a.settings), func(name string) bool {
		return !slices.ContainsFunc(quotes, func(quote string) bool {
			return strings.Contains(strings.ToLower(message), quote+strings.ToLower(name)+quote)
		})
	})
}
