// Package spelling reads the values that people write in more than one way.
package spelling

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// YesNo reads the answer to a question of yes or no.
func YesNo(s string) (bool, error) {
	switch strings.ToLower(strings.TrimSpace(s)) {
	case "yes", "y", "true", "t", "on", "1":
		return true, nil
	case "no", "n", "false", "f", "off", "0":
		return false, nil
	}
	return false, errors.New("want yes or no")
}

// Choice returns the one of the choices that s names in any case, or else s. Every spelling of YesNo names the choices
// "yes" and "no".
func Choice(s string, choices []string) string {
	name := strings.TrimSpace(s)
	if yes, err := YesNo(s); err == nil && slices.Contains(choices, "yes") {
		name = map[bool]string{true: "yes", false: "no"}[yes]
	}
	i := slices.IndexFunc(choices, func(choice string) bool { return strings.EqualFold(choice, name) })
	if i < 0 || slices.Contains(choices, s) {
		return s
	}
	return choices[i]
}

// Path returns a path with the home directory in place of a leading ~, which a shell replaces only in some places.
func Path(s string) (string, error) {
	if s != "~" && !strings.HasPrefix(s, "~/") {
		return s, nil
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("~ has no meaning: %w", err)
	}
	return filepath.Join(home, s[1:]), nil
}

// Switches rewrites each of the named environment variables that is set to "on" or "off", for this process and its
// children.
func Switches(names ...string) (err error) {
	for _, name := range names {
		value := os.Getenv(name)
		if on, invalid := YesNo(value); invalid == nil {
			err = errors.Join(err, os.Setenv(name, map[bool]string{true: "on", false: "off"}[on]))
		} else if value != "" {
			err = errors.Join(err, fmt.Errorf("%s=%s in the environment: must be on, off or unset", name, value))
		}
	}
	return err
}

// Loopback reports whether a host is localhost or a loopback address. It asks no resolver, so any other name is not.
func Loopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}
