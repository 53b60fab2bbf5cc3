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

// isPortInUse reports whether a log says that a port is in use.
func isPortInUse(log string) bool {
	log = strings.ToLower(log)
	return strings.Contains(log, "address already in use") || strings.Contains(log, "failed listening on port")
}
