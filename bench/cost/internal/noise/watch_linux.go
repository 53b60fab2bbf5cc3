//go:build !portable

package noise

import (
	"context"
	"runtime"
	"sync"
	"time"

	"lockcost/bench/load"
	"lockcost/env/reexec"
	"lockcost/env/usage"
)

// Other processes disturb the machine if they use minBurst of CPU time within a window.
const (
	window   = 5 * time.Millisecond
	minBurst = 500 * time.Microsecond
)

// A sampler is the state of the subprocess.
type sampler struct {
	others *usage.Others
	quota  usage.Quota
	// spareCPUs is how many CPUs other processes can keep busy without getting in the way, because the kernel puts them
	// on the idle ones.
	spareCPUs float64

	// These belong to the thread that calls poll.
	windowStart time.Time
	burst       load.Moment // the work of other processes that was found in this window
	throttled   time.Duration

	mu         sync.Mutex
	report     report
	knownUntil time.Time // report is complete up to this time
}

// serve is the main function of the subprocess. It answers each time that it is sent with a report that reaches up to
// it.
func serve(_ context.Context, cfg config, c *reexec.Child) error {
	runtime.GOMAXPROCS(len(cfg.PauseCPUs) + 2) // the threads keep their share of the scheduler while they sleep
	others, err := usage.WatchOthers(cfg.CPUs, cfg.Ours)
	if err != nil {
		return err
	}
	defer others.Close()
	quota := usage.ReadQuota(len(cfg.CPUs))
	s := &sampler{
		others: others, quota: quota, spareCPUs: float64(max(len(cfg.CPUs)-2, 0)) / 2,
		windowStart: time.Now(), throttled: quota.Throttled(),
	}
	if len(cfg.PauseCPUs) == 0 {
		go tick(nil, func(now time.Time, _ time.Duration) { s.poll(now) })
	}
	for i, cpu := range cfg.PauseCPUs {
		go tick([]int{cpu}, func(now time.Time, paused time.Duration) {
			if paused > 0 {
				s.addPause(now, paused)
			}
			if i == 0 {
				s.poll(now)
			}
		})
	}
	demands := map[int]usage.Demand{}
	for _, pid := range cfg.Redis {
		demands[pid] = usage.ReadDemand(pid)
	}
	return reexec.Serve(c, nil, func(until time.Time) (any, error) {
		r := s.take(until)
		for pid, before := range demands {
			demands[pid] = usage.ReadDemand(pid)
			r.Strained = r.Strained || demands[pid].Strained(before)
		}
		return r, nil
	})
}

func (s *sampler) addPause(now time.Time, paused time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := len(s.report.Pauses); n > 0 { // a pause of several CPUs counts once
		paused = min(paused, max(now.Sub(s.report.Pauses[n-1].To), 0))
	}
	from := now.Add(-paused - period)
	s.report.Pauses = append(s.report.Pauses, load.Moment{From: from, To: now, Lost: paused, Pause: true})
}

func (s *sampler) poll(now time.Time) {
	s.others.Poll(now, func(used time.Duration, since time.Time) {
		if s.burst.Lost == 0 || since.Before(s.burst.From) {
			s.burst.From = since
		}
		s.burst.To, s.burst.Lost = now, s.burst.Lost+used
	})
	if now.Sub(s.windowStart) >= window {
		s.endWindow(now)
	}
}

func (s *sampler) endWindow(now time.Time) {
	throttled, length := s.quota.Throttled(), now.Sub(s.windowStart)
	s.mu.Lock()
	defer s.mu.Unlock()
	r := &s.report
	r.OtherCPUTime += s.burst.Lost
	if s.burst.Lost -= time.Duration(s.spareCPUs * float64(length)); s.burst.Lost >= minBurst {
		if s.others.Crowded() {
			s.burst.Lost = max(s.burst.Lost, length)
		}
		r.Moments = append(r.Moments, s.burst)
	}
	const usualPeriod = 100 * time.Millisecond // no throttling lasts longer, but the kernel adds up that of all CPUs
	if lost := min(throttled-s.throttled, usualPeriod); lost > 0 {
		r.Moments = append(r.Moments, load.Moment{From: now.Add(-lost - window), To: now, Lost: lost, Pause: true})
	}
	s.windowStart, s.burst, s.throttled, s.knownUntil = now, load.Moment{}, throttled, s.others.KnownUntil()
}

// take waits until the report is complete up to a time, and then returns it and begins a new one.
func (s *sampler) take(until time.Time) (r report) {
	for done := false; !done; {
		time.Sleep(window)
		s.mu.Lock()
		if done = s.knownUntil.After(until); done {
			r, s.report = s.report, report{}
		}
		s.mu.Unlock()
	}
	return r
}
