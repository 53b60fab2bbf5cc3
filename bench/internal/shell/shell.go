// Package shell helps to run the shell commands that a user passes in flags.
package shell

import (
	"fmt"
	"os/exec"
	"strings"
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
