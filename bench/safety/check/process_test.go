package check

import "testing"

func TestRunCommand_LongOutput(t *testing.T) {
	got, err := runCommand(t.Context(), "--create", "printf first; head -c 1000000 /dev/zero", "", nil)
	if err != nil || len(got) != tailSize || got[:5] != "first" {
		t.Errorf("got %d bytes (%.10q) and %v, want the first %d", len(got), got, err, tailSize)
	}
}
