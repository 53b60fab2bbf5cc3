package assembly

import "testing"

func TestFreePort_NotReused(t *testing.T) {
	samples := map[int]bool{}
	for range 1000 {
		port, err := FreePort()
		if err != nil || samples[port] {
			t.Fatalf("FreePort() = %d, %v; want a new port", port, err)
		}
		samples[port] = true
	}
}
