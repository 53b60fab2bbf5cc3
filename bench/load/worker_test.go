package load

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/results/latency"
)

// Workers are started only as they are needed.
func TestRun_BusyWorkers(t *testing.T) {
	envtest.Idle(t) // the arrivals that a stall holds back start more workers
	started := func(rate float64, latency time.Duration) int64 {
		p := plan()
		p.Rate, p.Duration = rate, 300*time.Millisecond
		var workers atomic.Int64
		if _, err := Run(t.Context(), p, func(ctx context.Context) (context.Context, Operation) {
			workers.Add(1)
			return ctx, func(context.Context, *Op) error { time.Sleep(latency); return nil }
		}); err != nil {
			t.Fatal(err)
		}
		return workers.Load()
	}
	if n := started(100, 0); n > initialWorkers {
		t.Errorf("an operation that takes no time: got %d workers, want at most %d", n, initialWorkers)
	}
	if n := started(1000, 150*time.Millisecond); n < 100 {
		t.Errorf("150 ms at 1000/s: got %d workers, want at least 100", n)
	}
}

// Waiting for the only worker is queueing, not driver lag.
func TestRun_QueueingIsNotLag(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testRunQueueingIsNotLag)
}

func testRunQueueingIsNotLag(t *testing.T, times *envtest.Times) {
	p := plan()
	p.Workers = 1
	p.Arrivals = Poisson
	p.Rate = 500
	p.Seed = 3
	p.Duration = time.Second
	ended := make([]time.Duration, Slots(p))
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		o.Sleep(1500 * time.Microsecond)
		ended[o.Slot] = o.clock.Now()
		return nil
	})
	var busy int64 // slots that were due before the one before them had ended
	for s := newSchedule(p); s.taken() < r.Offered; {
		if slot, intended, _ := s.next(); slot > 0 && intended < ended[slot-1] {
			busy++
		}
	}
	// A driver stall can cover the whole wait of one slot, which is then rightly lag.
	if blamed := busy - r.Stats.Queued; blamed > 1+r.Stats.Stalls {
		reporter(t, times, r)("%d of %d slots that waited for the worker were blamed on the driver, which stalled %d times",
			blamed, busy, r.Stats.Stalls)
	}
	if lag := r.Spans[latency.SpanLag]; lag != nil && lag.Count() > r.Offered-r.Stats.Queued*4/5 {
		reporter(t, times, r)("%d of %d slots have a lag, although %d queued", lag.Count(), r.Offered, r.Stats.Queued)
	}
	if r.Stats.Queued < r.Offered/3 {
		reporter(t, times, r)("%d of %d slots queued, with the worker busy three quarters of the time",
			r.Stats.Queued, r.Offered)
	}
}

func TestRun_ExpiredSlots(t *testing.T) {
	p := plan()
	p.Workers, p.Timeout, p.Duration = 4, 100*time.Millisecond, time.Second
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		if o.Slot >= 200 && o.Slot < 204 {
			time.Sleep(400 * time.Millisecond) // ignores its deadline
		}
		o.End(0)
		return nil
	})
	if r.Offered != 1000 || r.Expired == 0 || r.Completed+r.Expired != r.Offered {
		t.Errorf("got %d offered, %d completed, %d expired; want 1000 offered, some expired and the rest completed",
			r.Offered, r.Completed, r.Expired)
	}
}

func TestRun_Timeout(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testRunTimeout)
}

func testRunTimeout(t *testing.T, times *envtest.Times) {
	p := plan()
	p.Timeout, p.Duration = 200*time.Millisecond, 200*time.Millisecond
	p.Classify = func(err error) (Outcome, string) {
		if errors.Is(err, context.DeadlineExceeded) {
			return TimedOut, "deadline"
		}
		return Failed, "other"
	}
	r := mustRun(t, p, func(ctx context.Context, _ *Op) error { <-ctx.Done(); return ctx.Err() })
	if r.Failed["deadline"]+r.Expired != 200 {
		t.Errorf("failures %v and %d expired, want 200 of kind deadline", r.Failed, r.Expired)
	}
	// The timeout runs from the intended start, so a late operation has less time.
	if got := r.Spans[latency.SpanJobFailed].Span().MaxNS; got < int64(150*time.Millisecond) {
		times.Errorf("longest timeout = %v, want 200 ms", time.Duration(got))
		return
	}
	for _, span := range []latency.SpanName{latency.SpanAcquire, latency.SpanAcquireService, latency.SpanJob} {
		if samples(r, span) == 0 || r.Recorded[span].TimedOutNS == 0 {
			t.Errorf("%s omits timed-out operations", span)
		}
	}
}
