package results

import (
	"maps"
	"slices"
	"strings"
)

// Kind classifies a path by its safety mechanism.
type Kind string

// The kinds, in the order of the tables.
const (
	KindControl    Kind = "control"     // null, ping
	KindSingleNode Kind = "single-node" // one server alone can grant the lock
	KindReplicated Kind = "replicated"  // several servers have the lock when it is granted
	KindGuarded    Kind = "guarded"     // the ledger refuses the writes of a client that lost its lock
)

// Kinds lists the kinds in the order of the tables.
var Kinds = []Kind{KindControl, KindSingleNode, KindReplicated, KindGuarded}

// PathName joins the name of a path and its sorted options, as in setnx-wait:round-trips=2.
func PathName(path string, options map[string]string) string {
	parts := []string{path}
	for _, k := range slices.Sorted(maps.Keys(options)) {
		parts = append(parts, k+"="+options[k])
	}
	return strings.Join(parts, ":")
}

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
