// Package shell helps to run the shell commands that a user passes in flags.
package shell

import (
	"fmt"
	"os/exec"
	"strings"
	"sync"
)

// CheckSyntax checks the syntax of a shell command without running it. flag names the command in the error.
func CheckSyntax(flag, command string) error {
	if command == "" {
		return nil
	}
	if out, err := exec.Command("sh", "-n", "-c", command).CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %s (%w)", flag, strings.TrimSpace(string(out)), err)
	}
	return nil
}

// Tail is a writer that keeps the last Size bytes. It is safe for concurrent use.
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
