package child

import (
	"strings"
	"sync"
)

// Tail is a writer that keeps the last Size bytes of a child's output, so that an error can quote them. It is safe
// for concurrent use.
type Tail struct {
	Size int

	mu   sync.Mutex
	text []byte
}

// Write appends p and discards all but the last Size bytes. It never fails.
func (t *Tail) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.text = append(t.text, p...)
	t.text = t.text[max(0, len(t.text)-t.Size):]
	return len(p), nil
}

// String returns the text without the white space around it.
func (t *Tail) String() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return strings.TrimSpace(strings.ToValidUTF8(string(t.text), ""))
}
