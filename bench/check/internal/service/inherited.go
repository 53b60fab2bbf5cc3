package service

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockcost/env/database"
)

// nowhere replaces the addresses that the shell exports. Without any, a client would fall back to its default or to a
// .env file, and a loopback address would lead to a server on its usual port. RFC 6761 reserves the domain.
const nowhere = "hidden-by-lockcost.invalid"

// In each of these forms, the second group is the address. A match without one is an exception to its form.
var (
	serverURL = regexp.MustCompile(`(?i)\b(?:(?:git\+|sparse\+)?(?:https?|file|git|ssh|socks\w*):|` +
		`((?:jdbc|r2dbc)(?::\w+)+:(?://|@)|[a-z][\w+-]*:\\?/\\?/)((?:[^\s"]*@)?[^\s"'\\]*))`)
	goDSN = regexp.MustCompile(`((?:^|@)(?:tcp[46]?|unix)\()([^)]*)\)/`)
	// A short port needs an unmistakable host, because redis:7 is an image.
	hostAndPort = regexp.MustCompile(`(?i)(^|[\s,;"'\[(|])(?:[\w.-]+:\d+(?:[a-z_.-]|/[\w/.-]+:)[^\s,;"@]*(?:$|[\s,"])|` +
		`((?:[^\s"/@,=:]*(?::|:/?[^\s"/@,][^\s"@,]*)?@)?(?:[\w.-]*[a-z][\w.-]*:\d{4,5}|` +
		`(?:localhost|[\w.-]+\.[a-z]{2,}|\d+(?:\.\d+){3}|\[[\w:.%]+\]):\d{2,5})\b(?:,[^\s;"'\\]*[\w=])?))`)
	bareHost, quotedHost = regexp.MustCompile(`(?s)^([\w+:-]+://|)(.+)`), regexp.MustCompile(`(")([\w/][^"\\]*)`)
)

var (
	// Connection strings, JSON and Java's options consist of settings, which are treated like variables.
	setting = regexp.MustCompile(`(?i)(?:^|[\s;:,({"'])([\w.-]+(?: source)?)(?: *= *|\\*["']\s*:\s*|: +)\\*["']?` +
		`(\[(?:[^\[\]{]|\[[^\[\]{]*\])*\](?::\d+)?|[^\s;"'\\{\[][^\s;"'\\]*)`)
	webURL      = regexp.MustCompile(`(?i)\b(https?|file|git|ssh|socks\w*):[\\/]|^https?:$|^git@`)
	aroundHosts = regexp.MustCompile(`(?s)^.*@|[/?;].*`)
	moreHosts   = regexp.MustCompile(`(?is)://|;|[@,].*@|[/?].*(,|host|addr)`) // in what aroundHosts would remove
	portSuffix  = regexp.MustCompile(`:\d+$`)
)

// hideAddress returns the value of a variable without the addresses of servers, except those on the allowed hosts. It
// keeps the form, because a service may parse a setting that it never uses.
func hideAddress(name, value string, allowed []string) string {
	if isNoAddress(name, value) {
		return value
	}
	hide := func(_, address string) string {
		for host := range strings.SplitSeq(aroundHosts.ReplaceAllString(address, ""), ",") {
			bare := strings.Trim(portSuffix.ReplaceAllString(host, ""), "[]")
			if !slices.Contains(allowed, bare) || moreHosts.MatchString(address) {
				return nowhere + portSuffix.FindString(host)
			}
		}
		return address
	}
	hidden := replace(goDSN, replace(serverURL, value, hide), hide)
	hidden = replace(setting, hidden, func(key, value string) string { return hideAddress(name+"/"+key, value, allowed) })
	ofDatabase := databaseVariable.MatchString(name)
	switch {
	case !ofDatabase && isOrdinary(name, value):
		return hidden
	case strings.Contains(hidden, nowhere) ||
		!ofDatabase && (!namesHost(name) || webURL.MatchString(value)):
		return replace(hostAndPort, hidden, hide)
	case strings.Contains(value, `"`):
		return replace(quotedHost, value, hide)
	}
	return replace(bareHost, value, hide)
}

// replace replaces the second group of each match with what f returns for the first two.
func replace(pattern *regexp.Regexp, text string, f func(first, second string) string) string {
	var parts []string
	end := 0
	for _, m := range pattern.FindAllStringSubmatchIndex(text, -1) {
		if m[4] >= 0 {
			parts, end = append(parts, text[end:m[4]], f(text[m[2]:m[3]], text[m[4]:m[5]])), m[5]
		}
	}
	return strings.Join(parts, "") + text[end:]
}

// hiddenVariables returns the values that the commands get instead of the shell's. An empty one removes its variable.
func hiddenVariables(environ, allowed []string) map[string]string {
	all := map[string]string{}
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		if hidden := hideAddress(name, value, allowed); hidden != value {
			all[name] = hidden
		}
	}
	maps.Copy(all, database.HideLibpqServer(environ, nowhere))
	return all
}
