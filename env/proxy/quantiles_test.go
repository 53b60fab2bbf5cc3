package proxy

import (
	"math/rand/v2"
	"testing"
	"time"
)

func TestReservoir_Uniform(t *testing.T) {
	var r reservoir
	if q := r.quantiles(); q != (Quantiles{}) {
		t.Errorf("got %+v, want zero", q)
	}
	for range 3 {
		r.add(7)
	}
	if q := r.quantiles(); q != (Quantiles{7, 7, 7, 3}) {
		t.Errorf("got %+v, want three samples of 7", q)
	}
	r = reservoir{}
	const n = 20 * reservoirSize
	for _, i := range rand.Perm(n) {
		r.add(time.Duration(i + 1))
	}
	q := r.quantiles()
	if q.Count != n {
		t.Errorf("want count %d, got %+v", n, q)
	}
	for p, got := range map[float64]time.Duration{0.50: q.P50, 0.90: q.P90, 0.99: q.P99} {
		if off := float64(got)/n - p; off < -0.06 || off > 0.06 { // 8 standard errors
			t.Errorf("P%v of 1 to %d = %d, want %.0f ± %.0f", 100*p, n, got, p*n, 0.06*n)
		}
	}
}
