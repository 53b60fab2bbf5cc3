package bench

import (
	"testing"

	"lockcost/results"
	"lockcost/workloads"
)

// results knows some paths by their names alone, as it is to know nothing of
// workloads.
func TestToPath_MatchesCatalog(t *testing.T) {
	baseline := false
	for _, path := range workloads.Catalog() {
		recorded := toPath(path)
		if lockless := path.Service() == nil && !path.Control; recorded.Lockless() != lockless {
			t.Errorf("%s takes no lock: %v, and results says %v", path.Name, lockless, recorded.Lockless())
		}
		if recorded.Replicated() != path.Replicated() {
			t.Errorf("%s waits for replicas: %v, and results says %v", path.Name, path.Replicated(), recorded.Replicated())
		}
		baseline = baseline || path.Name == results.Baseline
	}
	if !baseline {
		t.Errorf("there is no path %s to compare the others with", results.Baseline)
	}
}
