// Package processtest starts stacks of real servers for tests.
package processtest

import (
	"cmp"
	"errors"
	"os"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/programs"
)

// Start starts a stack and closes it when the test ends. See SkipIfMissing for missing
// prerequisites.
func Start(t testing.TB, spec env.Spec) *env.Stack {
	t.Helper()
	return StartWith(t, process.Backend{}, spec)
}

// StartWith is Start with another backend.
func StartWith(t testing.TB, p process.Backend, spec env.Spec) *env.Stack {
	t.Helper()
	if len(spec.Services.Enabled()) > 0 || spec.LedgerService != nil {
		envtest.Long(t)
	}
	return envtest.StartWith(t, p, spec, SkipIfMissing)
}

// SkipIfMissing skips the test if err means that a program is neither installed nor could be fetched. If CI is
// set, the test fails instead. It also skips a test that needs Linux elsewhere, and ignores all other errors.
func SkipIfMissing(t testing.TB, err error) {
	t.Helper()
	if errors.As(err, new(*programs.MissingError)) {
		envtest.Missing(t, err)
	}
	if errors.Is(err, errors.ErrUnsupported) {
		envtest.Linux(t)
	}
}

// Program returns the path of a program, which it fetches if necessary. See SkipIfMissing for one that cannot be had.
func Program(t testing.TB, program programs.Finder) string {
	t.Helper()
	err := programs.Ensure(t.Context(), nil, program)
	SkipIfMissing(t, err)
	path, errFind := program.Find()
	if err := cmp.Or(err, errFind); err != nil {
		t.Fatal(err)
	}
	return path
}

// MariaDB returns the path of MariaDB's server, for a test that needs it even where MySQL is installed.
func MariaDB(t testing.TB) string {
	t.Helper()
	return Program(t, programs.Program{Names: []string{"mariadbd"}, Package: programs.MySQLServer.Package})
}

// PublicDir is like t.TempDir, but every user can enter the directory and read it. A server needs that if the test
// runs as root.
func PublicDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "lockcost-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}
