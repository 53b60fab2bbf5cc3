package service

import (
	"strings"
	"testing"
)

// A state that was cut short would hide a difference.
func TestRunCommand_LongOutput(t *testing.T) {
	_, err := new(Deployment).runCommand(t.Context(), "--state", "head -c 2000000 /dev/zero", nil)
	if err == nil || !strings.Contains(err.Error(), "more than 1 MiB") {
		t.Errorf("got %v, want an error about the size", err)
	}
}
