package schedule

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// A burst is a second opinion that rests on no model of the service. It can reach a race within one statement, in
// memory, or at a server without a proxy, but proves little if it passes. The random delays follow PCT (Burckhardt et
// al., ASPLOS 2010).
const (
	burstSize     = 6 // requests at once
	burstAttempts = 5 // of each of them

	// A slow service gets fewer bursts than maxBursts, once they have taken burstTime.
	minBursts, maxBursts = 5, 20
	burstTime            = 10 * time.Second

	maxStepDelay = 3 * time.Millisecond
	// gatherTime is how long the first request of a burst waits for the others, whose commands take time to start.
	gatherTime = 100 * time.Millisecond
)

// planBurst gives each burst a step that its requests send at the same moment. The writes come first.
func planBurst(k Known) (p Plan) {
	if k.raceFails() {
		return Plan{Obstacle: raceFails}
	}
	writes := func(s Schedule) bool {
		return s.At.Event.Step.Kind == trace.Write || s.At.Event.Step.Kind == trace.Query
	}
	candidates := slices.Concat(k.everywhere(writes), k.each(always)[:1])
	for i := range maxBursts {
		s := candidates[i%len(candidates)]
		s.At.Unlikely = false
		p.Schedules = append(p.Schedules, s)
	}
	return p
}

// burstsSuffice reports whether a burst has failed, or whether they have taken long enough.
func (k Known) burstsSuffice() bool {
	var spent time.Duration
	played := k.firstRound(Burst)
	for _, r := range played {
		spent += r.Duration
	}
	return len(played) >= minBursts && spent >= burstTime || slices.ContainsFunc(played, func(r Result) bool {
		return r.Harm != ""
	})
}

// burst is the state of a running burst. The trial's mutex guards it.
type burst struct {
	shape   string // of the step at which the requests gather
	missing int    // how many have not got there yet
	gather  context.Context
	open    context.CancelFunc
}

func playBurst(ctx context.Context, t *trial, s Schedule) error {
	if err := t.precede(ctx, s); err != nil {
		return err
	}
	size := burstSize
	if s.First != s.Second && (t.Repeatable || t.profile.ThirdRequestCounts()) {
		size = 2 // each longer sequence would need a serial run of its own
	}
	t.record(trace.Event{Kind: trace.Burst})
	t.mu.Lock()
	t.burst = &burst{shape: s.At.Shape, missing: size}
	t.mu.Unlock()
	callers, attempts := make([]*request, size), make([]int, size)
	for i := range callers {
		in, c := []*service.Instance{t.A, t.B}[i%2], []service.Command{s.First, s.Second}[(i+i/2)%2]
		callers[i], attempts[i] = t.send(in, c), 1
	}
	for {
		refused := -1
		err := t.await(ctx, "a request of the burst was not answered", func() bool {
			for i, r := range callers {
				if r.answered && r.err != nil && attempts[i] < burstAttempts {
					refused = i
				}
			}
			return refused >= 0 || !slices.ContainsFunc(callers, func(r *request) bool { return !r.answered })
		})
		if err != nil || refused < 0 {
			return err
		}
		callers[refused] = t.send(callers[refused].instance, callers[refused].command)
		attempts[refused]++
	}
}

// delayInBurst delays a step until the other requests of a burst send it too, or else for a random moment. The caller
// must hold t.mu, which is unlocked meanwhile.
func (t *trial) delayInBurst(x *exchange) {
	b := t.burst
	if b == nil || x.event.Shape != b.shape && t.profile.Count(x.event.Shape) > verdict.MaxRepetitions {
		return
	}
	x.sent = time.Now() // the service is not idle
	if x.event.Shape != b.shape {
		t.mu.Unlock()
		defer t.mu.Lock()
		time.Sleep(rand.N(maxStepDelay))
		return
	}
	if b.gather == nil {
		b.gather, b.open = context.WithTimeout(t.ctx, gatherTime)
	}
	if b.missing--; b.missing == 0 {
		b.open()
	}
	t.mu.Unlock()
	defer t.mu.Lock()
	<-b.gather.Done()
}
