package sweep

import (
	"testing"

	"lockcost/results"
)

func TestPlan_RunDuration(t *testing.T) {
	p := DefaultPlan()
	p.SLOs = []results.SLO{{Span: results.SpanAcquire, Percentile: results.P99, LimitNS: 5e6}}
	for _, rate := range []float64{10, 100, 1000, 30000} {
		if n := rate * p.runDuration(rate, false).Seconds(); int64(n) < results.MinSamples(results.P99) {
			t.Errorf("a probe at %v/s has %v samples, too few for a P99", rate, n)
		}
		if got := p.runDuration(rate, true); got < p.ConfirmDuration {
			t.Errorf("a confirming run at %v/s takes %v, want at least %v", rate, got, p.ConfirmDuration)
		}
	}
}
