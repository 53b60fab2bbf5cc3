package clients

import (
	"regexp"
	"strings"
	"sync"
)

// tailBuffer retains the end of an adapter's stderr.
type tailBuffer struct {
	mu   sync.Mutex
	text []byte
}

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

func (w *tailBuffer) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.text = append(w.text, p...)
	w.text = w.text[max(0, len(w.text)-maxTailBytes):]
	return len(p), nil
}

// String returns the text to append to an error, without stack traces.
func (w *tailBuffer) String() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	text := strings.TrimSpace(stackTrace.ReplaceAllString(string(w.text), ""))
	if text == "" {
		return " (stderr is empty)"
	}
	return "; stderr:\n" + text[max(0, len(text)-maxQuotedBytes):]
}
