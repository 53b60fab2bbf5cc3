// Package placementtest checks that a test has the CPUs it needs. If not, the
// test is skipped, or fails if CI is set.
package placementtest

import (
	"errors"
	"testing"

	"lockcost/env/envtest"
	"lockcost/env/placement"
)

// RequireDedicatedCPU requires that placement.Enter has pinned this process.
func RequireDedicatedCPU(t testing.TB) {
	t.Helper()
	if p := placement.Current(); !p.Pinned {
		envtest.Missing(t, p.Note)
	}
}

// RequireTwoCPUs requires at least two CPUs, and returns all of them.
func RequireTwoCPUs(t testing.TB) []int {
	t.Helper()
	cpus, err := placement.Allowed()
	switch {
	case errors.Is(err, errors.ErrUnsupported):
		envtest.Missing(t, err)
	case err != nil:
		t.Fatal(err)
	case len(cpus) < 2:
		envtest.Missing(t, "this test needs two CPUs")
	}
	return cpus
}
