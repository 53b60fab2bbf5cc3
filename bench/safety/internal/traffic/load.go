package traffic

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"lockcost/bench/load"
	"lockcost/env/poll"
)

// maxDuration is how long a load can run. There has to be a limit, because its orders are created in advance.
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
	Second time.Duration // delay of the second request, in addition to the time that the grant took
	Extra  time.Duration // how much longer than maxDuration the load may have to run
}

func (s Schedule) duration() time.Duration { return maxDuration + s.Extra }

// Orders returns how many orders the load can use.
func (s Schedule) Orders() int64 { return int64(s.Rate*s.duration().Seconds()) + 2 }

// request is one scheduled request: which client sends it, for which order, and whether it is the order's first.
type request struct {
	client int
	order  int64
	first  bool
}

// request returns the request at the given position in the schedule. Positions alternate between the clients.
// Each client alternates between a new order and one that the other client requested s.Second earlier. ok is
// false while there is no such order yet.
func (s Schedule) request(slot int64) (r request, ok bool) {
	r.client = int(slot % 2)
	clientSlot := slot / 2
	if clientSlot%2 == 0 {
		r.order = clientSlot + int64(r.client)
		r.first = true
		return r, true
	}
	// Go back an odd number of this client's slots, because first requests are in the even ones and this one is odd.
	earlier := clientSlot - (int64(s.Second.Seconds()*s.Rate) | 1)
	r.order = earlier + int64(1-r.client)
	return r, earlier >= 0
}

// StartLoad runs the schedule until stop is called. stop waits for the jobs in progress, and returns how many requests
// could not start in time. If precise is set, the load uses more CPU time to start each request exactly on time.
func (t *Traffic) StartLoad(ctx context.Context, s Schedule, precise bool) (stop func() (expired int64, err error)) {
	timeout := t.config.Options.Timeout
	plan := load.Plan{
		Rate: 2 * s.Rate, Duration: s.duration(), Workers: 8192,
		Timeout: timeout, Hold: timeout + s.Hold + ledgerTimeout, Sleep: !precise, NoStallDetection: !precise,
	}
	var grants sync.Map // maps each order to its *grant, between its first and second request
	return start(ctx, plan, func(ctx context.Context, o *load.Op) error {
		r, ok := s.request(o.Slot)
		if !ok {
			return nil
		}
		c, order := t.Clients[r.client], t.config.FirstOrder+r.order
		if g, ok := grants.LoadAndDelete(order); ok {
			g.(*grant).follow(ctx)
		}
		if t.paused.Load() {
			return nil
		}
		if !r.first {
			t.recorder.Add(c.Do(ctx, order, 0))
			return nil
		}
		g := &grant{decided: make(chan struct{})}
		grants.Store(order, g)
		job := c.Acquire(ctx, order, s.Hold)
		if job.Granted() {
			g.took = time.Duration(job.Op.Acquire.ReturnedNS - job.Op.Acquire.InvokedNS)
		}
		close(g.decided)
		t.recorder.Add(job.Finish())
		return nil
	})
}

// PauseLoad makes the load of StartLoad skip its requests until resume is called.
func (t *Traffic) PauseLoad() (resume func()) {
	t.paused.Store(true)
	return func() { t.paused.Store(false) }
}

// grant is the answer to the first request for an order.
type grant struct {
	decided chan struct{}
	took    time.Duration // 0 if the lock was not granted
}

// follow delays the second request by as long as the grant took. Otherwise it would come too early
// to expose a lock that was granted late, for example after a long wait for replicas.
func (g *grant) follow(ctx context.Context) {
	start := time.Now()
	<-g.decided
	_ = poll.Sleep(ctx, g.took-time.Since(start)) // if ctx has ended, the request itself fails
}

// start runs a load in the background until stop is called.
func start(ctx context.Context, plan load.Plan, operation load.Operation) (stop func() (expired int64, err error)) {
	ctx, cancel := context.WithCancel(ctx)
	var expired int64
	var g errgroup.Group
	g.Go(func() (err error) {
		expired, err = run(ctx, plan, operation)
		return err
	})
	return func() (int64, error) {
		cancel()
		err := g.Wait()
		return expired, err
	}
}

// run runs a load until ctx ends, and returns how many operations could not start in time.
func run(ctx context.Context, plan load.Plan, operation load.Operation) (expired int64, err error) {
	recording, err := load.Run(ctx, plan, operation.Job)
	if recording == nil {
		return 0, err
	}
	if err == nil && !recording.Interrupted {
		err = ErrExhausted
	}
	return recording.Expired, err
}
