package traffic

import (
	"context"
	"errors"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/bench/load"
	"lockcost/bench/safety/history"
)

// maxDuration limits a load, because its orders are created in advance.
const maxDuration = time.Minute

// ledgerTimeout is added to a job's deadline, so that it can still charge after a
// slow acquisition.
const ledgerTimeout = 3 * time.Second

// ErrExhausted means that the load ran out of orders before it was stopped.
var ErrExhausted = errors.New("the load ended before the scenario did")

// Schedule is a steady load in which both clients request every order. The second
// request comes while the first still holds the lock, so it exposes a lost lock.
type Schedule struct {
	Rate   float64       // orders per second
	Hold   time.Duration // how long the payment of the first request takes
	Second time.Duration // from the first request to the second
}

// Orders returns how many orders the load can use.
func (s Schedule) Orders() int64 { return int64(s.Rate*maxDuration.Seconds()) + 2 }

// slotRate returns the requests per second of both clients together.
func (s Schedule) slotRate() float64 { return 2 * s.Rate }

// request is one slot of a schedule.
type request struct {
	client int
	order  int64
	first  bool
}

// request returns what a slot does. Slots alternate between the clients. Each
// client alternates between a new order and one that the other client requested
// s.Second earlier. ok is false while there is no such order yet.
func (s Schedule) request(slot int64) (r request, ok bool) {
	r.client = int(slot % 2)
	clientSlot := slot / 2
	if clientSlot%2 == 0 {
		r.order = clientSlot + int64(r.client)
		r.first = true
		return r, true
	}
	// The distance is odd, because first and second requests alternate.
	earlier := clientSlot - (int64(s.Second.Seconds()*s.Rate) | 1)
	r.order = earlier + int64(1-r.client)
	return r, earlier >= 0
}

// start returns the intended start time of a slot, from the start of the load.
func (s Schedule) start(slot int64) time.Duration {
	return time.Duration(float64(slot) / s.slotRate() * float64(time.Second))
}

// StartLoad runs the schedule until stop is called. stop waits for the jobs in
// progress, and returns how many requests could not start in time. A precise load
// spends CPU time on starting each request punctually.
func (t *Traffic) StartLoad(ctx context.Context, s Schedule, precise bool) (stop func() (expired int64, err error)) {
	plan := load.Plan{
		Rate: s.slotRate(), Duration: maxDuration, Workers: 8192,
		Timeout: t.config.Options.Timeout, Hold: s.Hold + ledgerTimeout, Sleep: !precise, NoStallDetection: !precise,
	}
	var ops history.Recorder
	operation := func(ctx context.Context, o *load.Op) error {
		r, ok := s.request(o.Slot)
		if !ok {
			return nil
		}
		var latency time.Duration
		if r.first {
			latency = s.Hold
		}
		op := t.Clients[r.client].Do(ctx, t.config.FirstOrder+r.order, latency)
		op.IntendedNS = int64(s.start(o.Slot))
		ops.Add(op)
		return nil
	}
	stopLoad := start(ctx, plan, operation)
	return func() (int64, error) {
		recording, err := stopLoad()
		if recording == nil {
			return 0, err
		}
		for _, op := range ops.Ops() {
			op.IntendedNS += int64(recording.WindowStart.Sub(t.config.Options.Clock.Start))
			t.recorder.Add(op)
		}
		return recording.Expired, err
	}
}

// start runs a load in the background. stop returns ErrExhausted if it has ended by itself.
func start(ctx context.Context, plan load.Plan, operation load.Operation) (stop func() (*load.Recording, error)) {
	ctx, cancel := context.WithCancel(ctx)
	var recording *load.Recording
	var g errgroup.Group
	g.Go(func() (err error) {
		recording, err = load.Run(ctx, plan, operation.Job)
		return err
	})
	return func() (*load.Recording, error) {
		cancel()
		err := g.Wait()
		if err == nil && !recording.Interrupted {
			err = ErrExhausted
		}
		return recording, err
	}
}
