package assembly

import "testing"

func TestFreeAddr_NotReused(t *testing.T) {
	samples := map[string]bool{}
	for range 1000 {
		port, err := FreeAddr()
		if err != nil || samples[port] {
			t.Fatalf("FreeAddr() = %s, %v; want a new port", port, err)
		}
		samples[port] = true
	}
}
