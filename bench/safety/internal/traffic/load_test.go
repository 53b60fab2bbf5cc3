package traffic

import (
	"testing"
	"time"
)

// Both clients must request every order, the second while the first holds the lock.
func TestSchedule_TwoRequestsPerOrder(t *testing.T) {
	for _, rate := range []float64{5, 49.5, 50, 500, 500.5} {
		c := Schedule{Rate: rate, Hold: 3400 * time.Millisecond, Second: 3 * time.Second}
		type attempt struct {
			client int
			at     time.Duration
		}
		first, second := map[int64]attempt{}, map[int64]attempt{}
		for slot := range int64(rate * 40) {
			a, ok := c.request(slot)
			if !ok {
				continue
			}
			seen := second
			if a.first {
				seen = first
			}
			if _, twice := seen[a.order]; twice {
				t.Fatalf("rate %v: order %d has two first or two second requests", rate, a.order)
			}
			seen[a.order] = attempt{a.client, time.Duration(float64(slot) / (2 * rate) * float64(time.Second))}
		}
		for order, s := range second {
			f, ok := first[order]
			if !ok {
				t.Fatalf("rate %v: order %d has a second request and no first", rate, order)
			}
			if f.client == s.client {
				t.Errorf("rate %v: client %d requests order %d twice", rate, f.client, order)
			}
			if after := s.at - f.at; after >= c.Hold || after < c.Second-time.Duration(2/rate*float64(time.Second)) {
				t.Errorf("rate %v: the second request comes %v after the first, which holds for %v", rate, after, c.Hold)
			}
		}
		if len(second) < len(first)/2 {
			t.Errorf("rate %v: %d orders were requested, and %d of them twice", rate, len(first), len(second))
		}
	}
}
