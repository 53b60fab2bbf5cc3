package play

import (
	"context"
	"slices"

	"lockcost/bench/check/internal/plan"
	"lockcost/bench/check/internal/service"
	"lockcost/bench/check/internal/trial"
)

// burstAttempts is how often each caller of a burst may send its request.
const burstAttempts = 5

// playBurst gives a second opinion that rests on no model of the service. It can reach a race within one statement, in
// memory, or at a server without a proxy, but proves little if it passes.
func playBurst(ctx context.Context, t *trial.Trial, s plan.Schedule) error {
	if err := precede(ctx, t, s); err != nil {
		return err
	}
	size := plan.BurstSize
	if s.First != s.Second && (t.Service.Repeatable || slices.ContainsFunc(t.Profile.Serial, t.Profile.NeedsThree)) {
		size = 2 // each longer sequence would need a serial run of its own
	}
	t.BeginBurst(s.At.Shape, size)
	callers, attempts := make([]*trial.Request, size), make([]int, size)
	for i := range callers {
		in, c := []*service.Instance{t.A, t.B}[i%2], []service.Command{s.First, s.Second}[(i+i/2)%2]
		callers[i], attempts[i] = t.Send(in, c), 1
	}
	for {
		refused := -1
		err := t.Await(ctx, "a request of the burst was not answered", func() bool {
			ended := !slices.ContainsFunc(callers, func(r *trial.Request) bool { return !r.Answered() })
			for i, r := range callers {
				if r.Answered() && r.Err() != nil && attempts[i] < burstAttempts {
					refused = i
				}
			}
			return refused >= 0 || ended
		})
		if err != nil || refused < 0 {
			return err
		}
		callers[refused] = t.Send(callers[refused].Instance, callers[refused].Command)
		attempts[refused]++
	}
}
