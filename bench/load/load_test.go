package load

import (
	"context"
	"errors"
	"math"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/env/timer"
	"lockcost/results/latency"
)

func plan() Plan {
	return Plan{
		Rate: 1000, Duration: 500 * time.Millisecond, Workers: 200, Timeout: 5 * time.Second,
		Stages: []latency.SpanName{latency.SpanAcquireService, latency.SpanRelease},
	}
}

func noop(context.Context, *Op) error { return nil }

func mustRun(t *testing.T, p Plan, do Operation) *Recording {
	t.Helper()
	r, err := Run(t.Context(), p, do.Job)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// stalled reports whether a stall of the driver may have changed the counts of a run.
func stalled(r *Recording) bool { return r.Stats.Stalls > 0 || r.Stats.Excluded > 0 }

// reporter returns the function that reports a wrong count of a run. It allows another attempt only
// if the driver stalled in that run.
func reporter(t *testing.T, times *envtest.Times, r *Recording) func(format string, args ...any) {
	if stalled(r) {
		return times.Errorf
	}
	return t.Errorf
}

func TestRun_Accounting(t *testing.T) {
	refusal, failure := errors.New("held"), errors.New("broken")
	p := plan()
	p.Classify = func(err error) (Outcome, string) {
		if errors.Is(err, refusal) {
			return Refused, "held"
		}
		return Failed, "broken"
	}
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		switch o.Slot % 5 {
		case 1:
			return refusal
		case 2:
			return failure
		}
		o.End(0)
		o.End(1)
		return nil
	})
	if r.Offered != 500 || r.Completed != 500 || r.Expired != 0 || r.Done != 300 || r.Refused["held"] != 100 ||
		r.Failed["broken"] != 100 {
		t.Errorf("offered %d, completed %d, expired %d, done %d, refused %v, failed %v",
			r.Offered, r.Completed, r.Expired, r.Done, r.Refused, r.Failed)
	}
	if got := samples(r, latency.SpanPoolWait); got != 500 {
		t.Errorf("%d waits for connections, want one for each operation", got)
	}
	if got := samples(r, latency.SpanJob, latency.SpanRefused, latency.SpanExcluded); got != 500 {
		t.Errorf("%d operations have a time, want 500", got)
	}
	if acquire, total := samples(r, latency.SpanAcquire), samples(r, latency.SpanJob); acquire != total {
		t.Errorf("%d acquires of %d operations that were done", acquire, total)
	}
}

// samples returns the total sample count of the spans.
func samples(r *Recording, spans ...latency.SpanName) (n int64) {
	for _, span := range spans {
		if h := r.Spans[span]; h != nil {
			n += h.Count()
		}
	}
	return n
}

func TestRun_ExactRate(t *testing.T) {
	for _, workers := range []int{1, 256} {
		p := plan()
		p.Rate, p.Workers, p.Duration = 100, workers, 200*time.Millisecond
		if r := mustRun(t, p, noop); r.Offered != 20 || r.Completed != 20 {
			t.Errorf("%d workers at 100/s for 200 ms: offered %d, completed %d", workers, r.Offered, r.Completed)
		}
	}
}

func TestRun_EvenArrivals(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testRunEvenArrivals)
}

func testRunEvenArrivals(t *testing.T, times *envtest.Times) {
	var mu sync.Mutex
	var starts []time.Duration
	p := plan()
	p.Duration = time.Second
	mustRun(t, p, func(_ context.Context, o *Op) error {
		mu.Lock()
		defer mu.Unlock()
		starts = append(starts, o.clock.Now())
		return nil
	})
	// With a burst every 20 ms, 19 of 20 gaps would be near zero.
	tiny := 0
	for i := 1; i < len(starts); i++ {
		if starts[i]-starts[i-1] < 100*time.Microsecond {
			tiny++
		}
	}
	if tiny > len(starts)/2 {
		times.Errorf("%d of %d gaps are under a tenth of the planned one: the arrivals come in bursts", tiny, len(starts))
	}
}

// earlyTimer fires a millisecond early.
type earlyTimer struct{ timer.Timer }

func (h earlyTimer) Wait(until time.Duration) error { return h.Timer.Wait(until - time.Millisecond) }

func TestRun_EarlyTimer(t *testing.T) {
	p := plan()
	p.Duration = 100 * time.Millisecond
	p.NewTimer = func(c *timer.Clock) (timer.Timer, error) {
		inner, err := timer.New(c)
		return earlyTimer{inner}, err
	}
	r := mustRun(t, p, func(_ context.Context, o *Op) error { o.End(0); return nil })
	for name, h := range r.Spans {
		if h.Span().MinNS < 0 || h.Overflow() > 0 {
			t.Errorf("span %s: minimum %d ns, %d samples out of range", name, h.Span().MinNS, h.Overflow())
		}
	}
	if r.Completed != 100 {
		t.Errorf("completed %d of 100", r.Completed)
	}
}

// A 300 ms server stall at 1000/s delays arrivals by 300, 299, …, 1 ms, so in one second
// P99 is 290 ms and P90 is 200 ms. With enough workers that is service time, and with one
// it is queueing; the latency must include it either way.
func TestRun_NoCoordinatedOmission(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testRunNoCoordinatedOmission)
}

func testRunNoCoordinatedOmission(t *testing.T, times *envtest.Times) {
	for _, workers := range []int{1, 2000} {
		var frozen sync.RWMutex
		var once sync.Once
		p := plan()
		p.Duration, p.Workers = time.Second, workers
		r := mustRun(t, p, func(_ context.Context, o *Op) error {
			if o.Slot >= 400 {
				once.Do(func() {
					frozen.Lock()
					time.AfterFunc(300*time.Millisecond, frozen.Unlock)
				})
			}
			frozen.RLock()
			defer frozen.RUnlock()
			o.End(0)
			return nil
		})
		acquire := r.Spans[latency.SpanAcquire]
		// On a busy machine, driver stalls add to the error.
		slack := 25e6 + float64(r.Stats.Stalls*r.Stats.StallMaxNS)
		for q, want := range map[float64]float64{0.99: 290e6, 0.90: 200e6} {
			if got := float64(acquire.Quantile(q)); math.Abs(got-want) > slack {
				times.Errorf("%d workers: latency P%v is %.0f ms, want about %.0f ms", workers, 100*q, got/1e6, want/1e6)
			}
		}
		if workers == 1 {
			if r.Stats.Queued < 250 {
				reporter(t, times, r)("one worker: %d slots queued, want about 299", r.Stats.Queued)
			}
			if service := r.Spans[latency.SpanAcquireService].Quantile(0.99); service > 100e6 {
				times.Errorf("one worker: service P99 is %.0f ms, but only one operation met the stall", float64(service)/1e6)
			}
		} else if r.Stats.Queued > 0 {
			reporter(t, times, r)("%d slots queued despite idle workers, want 0", r.Stats.Queued)
		}
	}
}

// A server with half the needed throughput completes every operation eventually, but only
// half of them in the window.
func TestRun_InFlightAtEnd(t *testing.T) {
	var mu sync.Mutex
	p := plan()
	p.Duration, p.Warmup, p.Rate = time.Second, 200*time.Millisecond, 100
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		mu.Lock()
		defer mu.Unlock()
		o.Sleep(20 * time.Millisecond) // 50/s
		return nil
	})
	if r.Completed != 100 || r.InWindow > 60 {
		t.Errorf("completed %d, of which %d inside the window; want 100 and about 50", r.Completed, r.InWindow)
	}
	if r.InWindow < 30 && !stalled(r) {
		t.Errorf("completed %d inside the window, want about 50", r.InWindow)
	}
	in := r.Stats
	if in.InFlightAtStart+r.Offered != r.InWindow+in.InFlightAtEnd {
		t.Errorf("%d in flight at the start + %d offered is not %d completed in the window + %d in flight at its end",
			in.InFlightAtStart, r.Offered, r.InWindow, in.InFlightAtEnd)
	}
	if in.LateAtEnd > 5 && !stalled(r) {
		t.Errorf("LateAtEnd = %d, want at most 5", in.LateAtEnd)
	}
}

// Most operations of the warm-up end after the window, so they are no part of its throughput.
func TestRun_OperationsOutlastTheWindow(t *testing.T) {
	p := plan()
	p.Duration, p.Warmup, p.Hold, p.Rate, p.Workers = 100*time.Millisecond, time.Second, time.Second, 100, 200
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		o.Sleep(p.Hold)
		return nil
	})
	if r.InWindow > r.Offered || r.Stats.InFlightAtEnd < r.Stats.InFlightAtStart {
		t.Errorf("offered %d and completed %d in the window, with %d in flight at its start and %d at its end; "+
			"want no more completions than arrivals", r.Offered, r.InWindow, r.Stats.InFlightAtStart, r.Stats.InFlightAtEnd)
	}
}

func TestRun_LostSample(t *testing.T) {
	p := plan()
	p.Duration = 200 * time.Millisecond
	_, err := Run(t.Context(), p, Operation(func(_ context.Context, o *Op) error {
		if o.Slot == 7 {
			runtime.Goexit() // the worker ends without a sample
		}
		return nil
	}).Job)
	if err == nil || !strings.Contains(err.Error(), "199") {
		t.Errorf("got %v, want an error about 199 of 200 slots", err)
	}
}

func TestRun_Interrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	p := plan()
	p.Duration = time.Minute
	var n atomic.Int64
	r, err := Run(ctx, p, Operation(func(ctx context.Context, o *Op) error {
		if n.Add(1) == 100 {
			cancel()
		}
		o.End(0)
		return ctx.Err() // an operation in flight is not cut short
	}).Job)
	if err != nil {
		t.Fatal(err)
	}
	if !r.Interrupted || r.Done < 99 || r.Done > 1000 || len(r.Failed) > 0 {
		t.Errorf("got interrupted %v, done %d, failed %v; want true, 99 to 1000, none", r.Interrupted, r.Done, r.Failed)
	}
	if r.Window >= time.Minute {
		t.Errorf("window is %v, want only the elapsed part", r.Window)
	}
}

func TestRun_Observe(t *testing.T) {
	p := plan()
	p.Duration = 2500 * time.Millisecond
	var seen int
	var lengths []time.Duration
	p.Observe = func(in Interval) error {
		seen += len(in.Samples[latency.SpanJob]) + len(in.Samples[latency.SpanExcluded])
		lengths = append(lengths, in.Length)
		return nil
	}
	r := mustRun(t, p, noop)
	if int64(seen) != r.Done || seen != 2500 {
		t.Errorf("observed %d of %d samples, want 2500 of 2500", seen, r.Done)
	}
	// Operations still in flight at the end may add a fourth interval.
	if len(lengths) < 3 || len(lengths) > 4 || lengths[0] != time.Second || lengths[1] != time.Second ||
		len(lengths) == 4 && lengths[2] != p.Duration-2*time.Second {
		t.Errorf("intervals of %v, want two of 1 s and the rest", lengths)
	}

	full := errors.New("disk full")
	p.Duration = time.Minute
	p.Observe = func(Interval) error { return full }
	r, err := Run(t.Context(), p, Operation(noop).Job)
	if !errors.Is(err, full) || r == nil || r.Done == 0 {
		t.Errorf("got %v and %v, want the observer's error and what was measured", r, err)
	}
}

func TestRun_Warmup(t *testing.T) {
	p := plan()
	p.Warmup = 300 * time.Millisecond
	var run atomic.Int64
	r := mustRun(t, p, func(context.Context, *Op) error { run.Add(1); return nil })
	if run.Load() != 800 || r.Offered != 500 {
		t.Errorf("%d run and %d recorded, want 800 and 500", run.Load(), r.Offered)
	}
}

func TestRun_HoldOutsideStages(t *testing.T) {
	envtest.Idle(t)
	envtest.Retry(t, testRunHoldOutsideStages)
}

func testRunHoldOutsideStages(t *testing.T, times *envtest.Times) {
	p := plan()
	p.Hold, p.Duration = 20*time.Millisecond, 100*time.Millisecond
	r := mustRun(t, p, func(_ context.Context, o *Op) error {
		o.End(0)
		o.Sleep(p.Hold)
		o.Skip()
		o.End(1)
		return nil
	})
	if got := r.Spans[latency.SpanJob].Span().MinNS; got < int64(p.Hold) {
		t.Errorf("total is %v, less than the hold", time.Duration(got))
	}
	if got := r.Spans[latency.SpanRelease].Quantile(0.5); got > int64(p.Hold)/2 {
		times.Errorf("release is %v: the hold is counted in it", time.Duration(got))
	}
}

func TestRun_InvalidPlan(t *testing.T) {
	for want, change := range map[string]func(*Plan){
		"rate":     func(p *Plan) { p.Rate = 0 },
		"rate ":    func(p *Plan) { p.Rate = -1 },
		"rate NaN": func(p *Plan) { p.Rate = math.NaN() },
		"workers":  func(p *Plan) { p.Workers = 0 },
		"duration": func(p *Plan) { p.Duration = 0 },
		"timeout":  func(p *Plan) { p.Timeout = 0 },
		"arrivals": func(p *Plan) { p.Arrivals = "bursty" },
	} {
		p := plan()
		change(&p)
		if _, err := Run(t.Context(), p, nil); err == nil || !strings.Contains(err.Error(), strings.TrimSpace(want)) {
			t.Errorf("Run() = %v, want an error containing %q", err, strings.TrimSpace(want))
		}
	}
}
