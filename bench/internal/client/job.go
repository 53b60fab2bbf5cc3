package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"

	"lockcost/bench/internal/history"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
)

// Job is what a client does for one order. It takes no further step once the
// client knows that its lock is lost.
type Job struct {
	Op history.Op // complete after the release

	client   *Client
	lease    lock.Lease // nil if the lock was not granted
	order    ledger.Order
	held     context.Context // ends when the client learns that the lock is lost
	done     func()
	notified atomic.Int64 // when the client learned it; 0 if it did not
}

// Granted reports whether the client got the lock.
func (j *Job) Granted() bool { return j.lease != nil }

func (j *Job) hold(ctx context.Context, lease lock.Lease) {
	j.lease = lease
	held, done := lock.Hold(ctx, lease)
	j.held, j.done = held, done
	if alive := lease.Alive(); alive != nil {
		stop := context.AfterFunc(alive, func() { j.notified.CompareAndSwap(0, j.client.now()) })
		j.done = func() { stop(); done() }
	}
}

// lost reports whether the client knows that its lock is lost.
func (j *Job) lost() bool {
	if !errors.Is(context.Cause(j.held), lock.ErrLost) {
		return false
	}
	j.notified.CompareAndSwap(0, j.client.now()) // in case the AfterFunc of hold has not run yet
	return true
}

// step runs one ledger operation, unless the lock is lost. An operation that was canceled
// because the lock was lost had no effect, so its result is Lost. If a transaction's
// outcome is unknown, the result is the error's kind.
func (j *Job) step(do func() (result string, err error)) *history.Step {
	step := &history.Step{InvokedNS: j.client.now()}
	if j.lost() {
		step.ReturnedNS = step.InvokedNS
		step.Result = history.Lost
		step.Skipped = true
		return step
	}
	result, err := do()
	step.ReturnedNS = j.client.now()
	step.Result = result
	switch {
	case err == nil:
	case errors.Is(err, ledger.ErrStale):
		step.Result = history.Stale
	case j.lost() && errors.Is(err, context.Canceled) && !errors.Is(err, ledger.ErrUnresolved):
		step.Result = history.Lost
	default:
		step.Result = ledger.Kind(err)
	}
	return step
}

// Run reads the order, calls hold, charges the order if it was unpaid, and
// releases the lock. It does nothing if the lock was not granted.
func (j *Job) Run(ctx context.Context, hold func()) history.Op {
	if !j.Granted() {
		return j.Op
	}
	if j.Read() {
		hold()
		j.Charge()
	}
	j.Release(ctx)
	return j.Op
}

// checkLeaseOnce checks the lease now and never again, like an application that
// tests its lock and then writes.
func (j *Job) checkLeaseOnce() {
	if !j.lost() {
		j.held = context.WithoutCancel(j.held)
	}
}

// Read reads the order, and reports whether the job can continue.
// Without a ledger it does nothing.
func (j *Job) Read() bool {
	if j.client.Guard == nil {
		return true
	}
	j.Op.Read = j.step(func() (result string, err error) {
		j.order, err = j.client.Guard.Read(j.held, j.Op.Order, j.Op.Token)
		if j.order.Paid {
			return history.Paid, err
		}
		return history.Unpaid, err
	})
	return j.Op.Read.Result == history.Paid || j.Op.Read.Result == history.Unpaid
}

// Charge charges the order if the client has read that it is unpaid.
func (j *Job) Charge() {
	if j.Op.Read == nil || j.Op.Read.Result != history.Unpaid {
		return
	}
	j.Op.Charge = j.step(func() (string, error) {
		outcome, err := j.client.Guard.Charge(j.held, j.order, j.Op.Token)
		return outcome.String(), err
	})
}

// Release releases the lock, and ends the job.
func (j *Job) Release(ctx context.Context) {
	j.client.mu.Lock()
	delete(j.client.held, j.Op.Order)
	j.client.mu.Unlock()
	j.done()
	step := &history.Step{InvokedNS: j.client.now()}
	err := j.lease.Unlock(ctx)
	step.ReturnedNS = j.client.now()
	switch {
	case err == nil:
		step.Result = history.Released
	case errors.Is(err, lock.ErrLost):
		step.Result = history.Lost
	default:
		step.Result = lock.Kind(err)
	}
	j.Op.Release = step
	j.Op.NotifiedNS = j.notified.Load()
}

// EachGranted calls do concurrently for every job whose lock was granted.
func EachGranted(jobs []*Job, do func(*Job)) {
	var wg sync.WaitGroup
	for _, j := range jobs {
		if j.Granted() {
			wg.Go(func() { do(j) })
		}
	}
	wg.Wait()
}
