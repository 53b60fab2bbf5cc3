// Package processtest starts stacks of real servers for tests.
package processtest

import (
	"errors"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
)

// Start starts a stack and closes it when the test ends. See SkipIfMissing for missing
// prerequisites.
func Start(t testing.TB, spec env.Spec) *env.Stack {
	t.Helper()
	return StartWith(t, process.Provider{}, spec)
}

// StartWith is Start with another provider.
func StartWith(t testing.TB, p process.Provider, spec env.Spec) *env.Stack {
	t.Helper()
	if len(spec.Services.Enabled()) > 0 {
		envtest.Long(t)
	}
	return envtest.StartWith(t, p, spec, SkipIfMissing)
}

// SkipIfMissing skips the test if err means that a program is not installed. If CI is
// set, the test fails instead. It ignores all other errors.
func SkipIfMissing(t testing.TB, err error) {
	t.Helper()
	if errors.As(err, new(*env.MissingError)) {
		envtest.Missing(t, err)
	}
}
