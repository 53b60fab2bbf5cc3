package assembly

import (
	"slices"
	"strings"
)

const (
	tailLines = 8
	lineBytes = 400
)

// logTail formats the end of a server's log for an error message. It is "" if
// the log is empty.
func logTail(log string) string {
	lines := slices.DeleteFunc(strings.Split(log, "\n"), func(line string) bool {
		frame := strings.HasPrefix(line, "\tat ") // Java's stack traces would fill all the lines
		return frame || strings.TrimSpace(line) == ""
	})
	if len(lines) == 0 {
		return ""
	}
	lines = lines[max(0, len(lines)-tailLines):]
	for i, line := range lines {
		if len(line) > lineBytes { // etcd logs whole stack traces in a line
			lines[i] = line[:lineBytes] + " …"
		}
	}
	return "; last lines of its log:\n  " + strings.Join(lines, "\n  ")
}

// bindFailures are lowercase fragments of EADDRINUSE messages.
var bindFailures = []string{
	"address already in use", "failed listening on port", // servers
	"port is already allocated", "ports are not available", // container engines
}

// IsPortInUse reports whether a log or an error message says that a port is in use.
func IsPortInUse(text string) bool {
	text = strings.ToLower(text)
	return slices.ContainsFunc(bindFailures, func(f string) bool { return strings.Contains(text, f) })
}
