package service

import (
	"maps"
	"regexp"
	"slices"
	"strings"
)

// This file keeps the commands from the user's own Redis and databases, whose addresses the shell may export.

// nowhere replaces those addresses. Without any, a client would fall back to its default or to a .env file, and a
// loopback address would lead to a server on its usual port. RFC 6761 reserves the domain.
const nowhere = "hidden-by-lockcost.invalid"

const (
	engines = `redis|valkey|keydb|sentinel|postgres|postgis|pgsql|mysql|maria|trilogy|mongo|cockroach|sqlserver|mssql|` +
		`oracle|clickhouse|cassandra`
	urlRest = `(?:[^\s"]*@)?[^\s"']*` // a password may contain an apostrophe
)

// addressForms are the addresses that show their kind under any name, also within a longer value, with their
// replacements. These keep the form, because a service may parse a setting that it never uses.
var addressForms = []struct {
	pattern     *regexp.Regexp
	replacement string
}{
	{regexp.MustCompile(`(?i)\b((?:(?:` + engines + `)[a-z0-9]*|pg|pgx\d?|ecto|libsql)(?:[+:-]\w+)*://)` + urlRest),
		"${1}" + nowhere},
	{regexp.MustCompile(`(?i)\b((?:jdbc|r2dbc)(?::\w+)+:(?://|@))` + urlRest), "${1}" + nowhere},
	{regexp.MustCompile(`(^|[^\s"=]*@)(tcp[46]?|unix)\([^)]*\)/`), "${2}(" + nowhere + ")/"}, // Go's MySQL driver
	{regexp.MustCompile(`(?i)(\b(?:` + engines + `)\.(?:\w+\.)*(?:host|nodes)"?\s*[=:]\s*"?)[^\s"]+`), // a Java property
		"${1}" + nowhere},
}

var (
	// The connection strings of libpq, PDO and .NET name a host and a database, in any order.
	hostKeyword = regexp.MustCompile(`(?i)((?:^|[\s;:"])(?:host|hostaddr|server|data source|unix_socket) *= *)` +
		`[^\s;"]+`)
	databaseKeyword = regexp.MustCompile(`(?i)(^|[\s;:"])(dbname|database|initial catalog|sslmode) *=`)

	serverName = regexp.MustCompile(`(?i)(^|_)((` + engines +
		`|elasticache|pgbouncer|database|datasource|typeorm)[a-z]*|` +
		`[a-z]*db_host|(db|pg|sql|jdbc|rds|kv|cache)(host(name)?|addr|server|ur[il])?|connectionstrings?)(_|\d|$)`)
	addressName = regexp.MustCompile(`(?i)(host(name)?s?|addr(ess(es)?|s)?|servers?|endpoints?|nodes|sentinels?|` +
		`sock(et)?(_path)?|unix_port|ur[il]s?|dsn|conn(ection)?_?str(ing)?|_ip)` +
		`(_*(\d+|r[ow]|read(er|only)?|writer?|primary|master|replica|slave|dev|test|staging|prod(uction)?))*$|` +
		`(host|addr|url)_[a-z0-9]+$|^connectionstrings__|^(redis|valkey)(_primary|_master|_replica)?$`)
	// Most web addresses under such names are those of downloads and build caches.
	webDatabaseName = regexp.MustCompile(`(?i)(redis|kv)_rest_|(^|_)(db|database)_ur[il]$`)

	hostAndPort = regexp.MustCompile(`(?i)^(tcp://|tls://)?([\w-]*[a-z.][\w.-]*|\[.*\])(:\d{4,5})(,|$)`)
	scheme      = regexp.MustCompile(`(?i)^[a-z][\w+:-]*://`)
	noAddress   = regexp.MustCompile(`(?i)^(\d*|true|false|yes|no|on|off|null|none)$`)
)

// hideAddress returns the value of a variable without the address of a Redis or a database.
func hideAddress(name, value string) string {
	hidden := value
	for _, form := range addressForms {
		hidden = form.pattern.ReplaceAllString(hidden, form.replacement)
	}
	if databaseKeyword.MatchString(hidden) || serverName.MatchString(name) {
		hidden = hostKeyword.ReplaceAllString(hidden, "${1}"+nowhere)
	}
	if hidden != value || !serverName.MatchString(name) || noAddress.MatchString(value) {
		return hidden
	}
	if match := hostAndPort.FindStringSubmatch(value); match != nil {
		return match[1] + nowhere + match[3]
	}
	prefix := scheme.FindString(value)
	if !addressName.MatchString(name) || strings.HasPrefix(prefix, "http") && !webDatabaseName.MatchString(name) {
		return value
	}
	return prefix + nowhere
}

// hiddenVariables returns the variables of an environment that have the address of a Redis or a database, with the
// values that the commands get instead. An empty value removes its variable.
func hiddenVariables(environ []string) map[string]string {
	all := map[string]string{}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if hidden := hideAddress(name, value); hidden != value {
			all[name] = hidden
		}
		// libpq applies these two even to the URL of lockcost's own database.
		if (name == "PGHOSTADDR" || name == "PGSERVICE") && value != "" {
			all[name], all["PGHOST"] = "", nowhere
		}
	}
	return all
}

// HiddenNotice returns sentences that name the variables whose values the commands do not inherit, or "" if there are
// none.
func (s *Deployment) HiddenNotice() string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.hidden)), func(name string) bool {
		_, own := s.outside.addresses[name]
		return own
	})
	if len(names) == 0 {
		return ""
	}
	return "To keep your commands off your own servers, they get the host " + nowhere + " in place of the address in $" +
		strings.Join(names, ", $") + ". If a command needs such a variable, set it in that command."
}
