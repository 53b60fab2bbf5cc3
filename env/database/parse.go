package database

import (
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strings"

	"lockcost/env/spelling"
)

var urlScheme = regexp.MustCompile(`^[A-Za-z0-9+]+://`)

// Parse accepts postgres:// and mysql:// URLs, and the MySQL driver's own format,
// user:password@tcp(host:port)/database.
func Parse(dsn string) (Address, error) {
	if strings.HasPrefix(dsn, "jdbc:") {
		return Address{}, errors.New("remove jdbc: from the address, and the parameters that only JDBC knows")
	}
	dsn, err := withHomeDirectory(dsn)
	if err != nil {
		return Address{}, err
	}
	parse := parseMySQL
	if urlScheme.MatchString(dsn) {
		parse = parseURL
	}
	a, err := parse(dsn)
	if err == nil && a.Database == "" {
		return Address{}, errors.New("no database in the address: want " + Format)
	}
	return a, err
}

// homeFile matches a parameter with the path of a certificate or a key in the home directory.
var homeFile = regexp.MustCompile(`([?&](?:ssl-?(?:ca|cert|key|rootcert)|passfile)=)~(/|%2[Ff])`)

func withHomeDirectory(dsn string) (string, error) {
	if !homeFile.MatchString(dsn) {
		return dsn, nil
	}
	home, err := spelling.Path("~")
	return homeFile.ReplaceAllString(dsn, "${1}"+strings.ReplaceAll(url.PathEscape(home), "$", "$$")+"${2}"), err
}

func parseURL(dsn string) (Address, error) {
	// An unescaped delimiter would turn parts of the password into the host or database.
	_, rest, _ := strings.Cut(dsn, "://")
	if at := strings.LastIndex(rest, "@"); at >= 0 && strings.ContainsAny(rest[:at], "/?#") {
		return Address{}, errEscaping
	}
	u, err := url.Parse(dsn)
	if _, ok := errors.AsType[url.EscapeError](err); ok {
		return Address{}, errEscaping
	}
	if err != nil || u.Fragment != "" {
		return Address{}, errMalformed
	}
	switch u.Scheme {
	case "postgres", "postgresql":
		return parsePostgres(u)
	case "mysql", "mariadb":
		return parseMySQLURL(u)
	}
	return Address{}, fmt.Errorf("unsupported scheme %s://: want %s", u.Scheme, Format)
}
