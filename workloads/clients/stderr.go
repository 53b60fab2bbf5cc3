package clients

import (
	"regexp"
	"strings"

	"lockcost/env/child"
)

const (
	maxTailBytes   = 64 << 10 // enough for the message that precedes a long stack trace
	maxQuotedBytes = 2000
)

// stackTrace matches the lines of a stack trace other than its messages.
var stackTrace = regexp.MustCompile(`(?m)^(` + strings.Join([]string{
	`[ \t]+(at |\.\.\. \d+ ).*`, // Java, Node.js and .NET
	`Traceback \(most recent call last\):|  File ".*(\n    .*)*|During handling of .*|The above exception .*`, // Python
	`goroutine \d+ .*|.*\n\t\S+\.(go|s):\d+.*`,                                                                // Go
}, "|") + `)$\n?`)

// quoteStderr returns the end of an adapter's stderr, without stack traces, as text to append to an error.
func quoteStderr(stderr *child.Tail) string {
	text := strings.TrimSpace(stackTrace.ReplaceAllString(stderr.String(), ""))
	if text == "" {
		return " (stderr is empty)"
	}
	return "; stderr:\n" + text[max(0, len(text)-maxQuotedBytes):]
}
