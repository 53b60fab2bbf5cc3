// Package placementtest checks that a test has the CPUs it needs. If not, the
// test is skipped, or fails if CI is set.
package placementtest

import (
	"errors"
	"testing"

	"lockcost/env/envtest"
	"lockcost/env/placement"
)

// OwnCPU requires a CPU that only this process uses, after placement.Enter.
func OwnCPU(t testing.TB) {
	t.Helper()
	if p := placement.Current(); !p.Pinned {
		envtest.Missing(t, p.Note)
	}
}

// TwoCPUs requires at least two CPUs, and returns all of them.
func TwoCPUs(t testing.TB) []int {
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
