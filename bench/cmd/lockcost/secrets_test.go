package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

// An address is given to every flag of every command, as an argument and in a file. The context has ended, so that a
// command that accepts it stops before it connects.
func TestPasswords_InEveryFlag(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	check := func(args ...string) {
		var out strings.Builder
		if run(ctx, args, &out, &out); strings.Contains(out.String(), "hunter") {
			t.Errorf("lockcost %q printed the password: %s", args, &out)
		}
	}
	for _, address := range []string{
		"redis://:hunter2@127.0.0.1:1", `app:hunter2,hunter3=/ "é@tcp(127.0.0.1:1)/shop`,
		"app:hunter2,hunter3:hunter4@tcp(127.0.0.1:1)/shop", "postgres://127.0.0.1:1/shop?password=hunter2",
	} {
		check(address)
		for _, c := range newRoot().Commands() {
			check(c.Name(), address)
			check(c.Name(), "--config", address)
			c.Flags().VisitAll(func(flag *pflag.Flag) {
				check(c.Name(), "--"+flag.Name+"="+address)
				must(0, os.WriteFile("flag.yaml", fmt.Appendf(nil, "%s: %q", flag.Name, address), 0o600))(t)
				check(c.Name(), "--config", "flag.yaml")
			})
		}
	}
}
