package results

import "testing"

func TestMeasuredRTT_Warning(t *testing.T) {
	for median, want := range map[int64]bool{900e3: true, 950e3: false, 1050e3: false, 1051e3: true} {
		if got := (&MeasuredRTT{TargetNS: 1e6, P50NS: median}).Warning(ReplicaRTT); (got != "") != want {
			t.Errorf("median of %d ns: warning %q, want one: %v", median, got, want)
		}
	}
}
