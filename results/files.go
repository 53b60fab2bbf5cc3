package results

import "strings"

// LogExtension is the file extension of interval logs.
const LogExtension = ".hlog"

// SafeName replaces colons with plus signs. It replaces other characters that can
// cause trouble in a file system or a shell with underscores.
func SafeName(text string) string {
	safe := func(r rune) rune {
		switch {
		case r == ':':
			return '+'
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9', strings.ContainsRune("-_.=+,", r):
			return r
		}
		return '_'
	}
	return strings.TrimLeft(strings.Map(safe, text), ".-")
}

// HistoryDir is the subdirectory of a record's directory that holds the histories. A history is the log of the
// operations in one trial.
const HistoryDir = "histories"
