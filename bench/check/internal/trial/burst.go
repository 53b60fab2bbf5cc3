package trial

import (
	"context"
	"math/rand/v2"
	"time"

	"lockcost/bench/check/internal/trace"
	"lockcost/bench/check/internal/verdict"
)

// The random delays follow PCT (Burckhardt et al., ASPLOS 2010).
const (
	maxStepDelay = 3 * time.Millisecond
	// gatherTime is how long the first request of a burst waits for the others, whose commands take time to start.
	gatherTime = 100 * time.Millisecond
)

// BeginBurst lets a number of requests wait for each other at the step with a shape, and delays their other steps at
// random.
func (t *Trial) BeginBurst(shape string, requests int) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.append(trace.Event{Kind: trace.Burst})
	t.burst = &burst{shape: shape, missing: requests}
}

// burst is the state of a running burst. The trial's mutex guards it.
type burst struct {
	shape   string // of the step at which the requests gather
	missing int    // how many have not got there yet
	gather  context.Context
	open    context.CancelFunc
}

// delayInBurst delays a step until the other requests of a burst send it too, or else for a random moment. The caller
// must hold t.mu, which is unlocked meanwhile.
func (t *Trial) delayInBurst(x *pendingStep) {
	b := t.burst
	if b == nil || x.event.Shape != b.shape && t.Profile.Count(x.event.Shape) > verdict.MaxRepetitions {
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
