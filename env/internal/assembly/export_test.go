package assembly

import "testing"

// ReplaceFreeAddr makes stacks take their addresses from next until the test ends.
func ReplaceFreeAddr(t *testing.T, next func() (string, error)) {
	freeAddr = next
	t.Cleanup(func() { freeAddr = FreeAddr })
}
