package load

import (
	"testing"
	"time"
)

func TestSample_Delays(t *testing.T) {
	ms := time.Millisecond
	stalls := []driverStall{{100 * ms, 300 * ms}, {500 * ms, 510 * ms}}
	for _, c := range []struct {
		name              string
		queued            bool
		intended, started time.Duration
		lag, queueing     time.Duration
	}{
		{"a worker was free", false, 10 * ms, 12 * ms, 2 * ms, 0},
		{"no worker was free", true, 310 * ms, 400 * ms, 0, 90 * ms},
		{"driver stalled throughout", true, 150 * ms, 300 * ms, 150 * ms, 0},
		{"a short stall in a long queue", true, 310 * ms, 910 * ms, 10 * ms, 590 * ms},
		{"two stalls", true, 0, 1000 * ms, 210 * ms, 790 * ms},
	} {
		lag, queueing := sample{intended: c.intended, started: c.started, queued: c.queued}.delays(stalls)
		if lag != c.lag || queueing != c.queueing {
			t.Errorf("%s: lag %v and queueing %v, want %v and %v", c.name, lag, queueing, c.lag, c.queueing)
		}
	}
}
