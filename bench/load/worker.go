package load

import (
	"context"
	"errors"

	"lockcost/env/timer"
)

// worker claims slots and runs them sequentially.
type worker struct {
	driver   *driver
	timer    timer.Timer
	rotation rotation
	jobs     []boundJob
	op       Op
	busy     bool // counted in driver.inFlight; stays set if the next slot is overdue
	buffer   buffer
}

// boundJob is what a Job returned for one worker.
type boundJob struct {
	ctx       context.Context
	operation Operation
}

// startWorker starts one more worker, unless all are started or the run is
// being stopped.
func startWorker(d *driver) {
	t, err := d.plan.NewTimer(d.clock)
	if err != nil {
		d.stop(err)
		return
	}
	w := &worker{driver: d, timer: timer.NeverEarly(t, d.clock), rotation: newRotation(d.plan, len(d.jobs))}
	for _, job := range d.jobs {
		ctx, operation := job(d.ctx)
		w.jobs = append(w.jobs, boundJob{ctx, operation})
	}
	w.op = Op{clock: d.clock, timer: w.timer}

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stopped.Load() || d.exhausted() {
		_ = w.timer.Close()
		return
	}
	d.started.Add(1)
	d.timers, d.buffers = append(d.timers, w.timer), append(d.buffers, &w.buffer)
	d.wg.Go(w.run)
}

// run executes operations until there are no more slots or the run is stopped.
func (w *worker) run() {
	defer w.timer.Close()
	d := w.driver
	o := &w.op
	for {
		s, ok := w.claim()
		if !ok {
			return
		}
		if s.started >= s.intended+d.plan.Timeout {
			s.done = s.started
			s.expired = true
			w.store(s)
			continue
		}
		job := w.jobs[s.job]
		deadline := s.intended + d.plan.Timeout + d.plan.Hold
		ctx, cancel := context.WithDeadline(job.ctx, d.clock.Base.Add(deadline))
		o.Slot, o.Partial = s.slot, s.partial
		o.PoolWait, o.sleeps = 0, 0
		for i := range o.stages {
			o.stages[i], o.ends[i] = notReached, 0
		}
		s.started = d.clock.Now()
		s.excluded = !s.queued && d.backlog.includes(s.started, s.started-s.intended)
		o.marked = s.started
		err := job.operation(ctx, o)
		s.done = d.clock.Now()
		cancel()
		if err != nil {
			s.outcome, s.kind = d.plan.Classify(err)
			s.overdue = s.done >= deadline
		}
		s.poolWait, s.sleeps = o.PoolWait, o.sleeps
		s.stages = o.stages
		s.ends = o.ends
		w.store(s)
	}
}

// claim takes the next slot and waits for its intended start. ok is false if there are no
// more slots or the run is stopped.
func (w *worker) claim() (s sample, ok bool) {
	d := w.driver
	if !d.stopped.Load() {
		s.slot, s.intended, ok = d.schedule.next()
		s.job, s.partial = w.rotation.job(s.intended), d.plan.Partial(s.slot)
	}
	s.started = d.clock.Now()
	if ok && s.started >= s.intended {
		s.queued = w.busy && d.exhausted()
	} else if w.busy {
		d.inFlight.Add(-1)
		w.busy = false
	}
	if !ok || w.busy {
		return s, ok
	}
	if err := w.timer.Wait(s.intended); err != nil {
		if !errors.Is(err, timer.ErrStopped) {
			d.stop(err)
		}
		return s, false
	}
	s.started = d.clock.Now()
	w.busy = true
	if free := d.started.Load() - d.inFlight.Add(1); free < spareWorkers && !d.exhausted() {
		startWorker(d)
	}
	return s, true
}

// store buffers a sample for the next drain. It drops the samples of the warm-up, unless they were still in flight at
// its end.
func (w *worker) store(s sample) {
	if warmup := w.driver.plan.Warmup; s.intended >= warmup || s.done >= warmup && !s.expired {
		w.buffer.add(s)
	}
}
