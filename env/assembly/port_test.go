package assembly

import "testing"

func TestFreePort_NotReused(t *testing.T) {
	seen := map[int]bool{}
	for range 1000 {
		port, err := FreePort()
		if err != nil || seen[port] {
			t.Fatalf("FreePort() = %d, %v; want a new port", port, err)
		}
		seen[port] = true
	}
}
