package cost

import (
	"testing"

	"lockcost/workloads"
)

// Package latency must not import workloads, so it classifies paths by name. The two must
// agree.
func TestToPath_MatchesCatalog(t *testing.T) {
	for _, path := range workloads.Catalog() {
		recorded := toEntry(path)
		if lockless := path.Service() == nil && !path.Control; recorded.Lockless() != lockless {
			t.Errorf("%s: Lockless() = %v, want %v", path.Name, recorded.Lockless(), lockless)
		}
	}
}
