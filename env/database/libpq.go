package database

import (
	"os"
	"regexp"
	"strings"
)

// This file keeps the shell's settings for another PostgreSQL away from the clients of one that lockcost starts.

// HideLibpqServer returns the changes to environ that keep libpq from reaching the shell's server instead of the one in
// a URL. An empty value removes its variable. A program that has relied on the removed ones gets the host nowhere, so
// that it does not fall back to the default server.
func HideLibpqServer(environ []string, nowhere string) map[string]string {
	changes := map[string]string{}
	for _, variable := range environ {
		// Unlike PGHOST, these two apply even if the URL has a host.
		if name, value, _ := strings.Cut(variable, "="); (name == "PGHOSTADDR" || name == "PGSERVICE") && value != "" {
			changes[name], changes["PGHOST"] = "", nowhere
		}
	}
	return changes
}

// libpqVariable matches the variables of libpq, such as PGOPTIONS.
var libpqVariable = regexp.MustCompile(`^PG[A-Z]+$`)

// UnsetLibpqVariables is like HideLibpqServer for this process and those that it starts, but removes all of libpq's
// variables. pgx cannot be told to ignore them, and an address cannot override them all.
func UnsetLibpqVariables() {
	const nowhere = "/nonexistent"
	named := os.Getenv("PGHOST") != "" || len(HideLibpqServer(os.Environ(), nowhere)) > 0
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); libpqVariable.MatchString(name) {
			_ = os.Unsetenv(name)
		}
	}
	if named {
		_ = os.Setenv("PGHOST", nowhere)
	}
}
