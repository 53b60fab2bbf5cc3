package failover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/judge"
	"lockcost/bench/safety/internal/topology"
	"lockcost/bench/safety/internal/traffic"
	"lockcost/env"
	"lockcost/results/safety"
)

const (
	// Unpaid orders are retried for retryPeriod at the end of a trial. That is
	// repeated up to maxRetry while some fail for a transient reason, for example
	// because a replica is still being reconfigured.
	retryPeriod = 2 * time.Second
	maxRetry    = 16 * time.Second
	// maxRepeats is how often an inconclusive trial is repeated.
	maxRepeats = 2
	// minWarmup is how long the load runs before the fault, however short the hold.
	minWarmup = time.Second
)

// outcome is the result of a trial.
type outcome struct {
	trial safety.Trial
	ops   history.History
}

// runConclusive runs a trial, and repeats it up to maxRepeats times while it is inconclusive. A busy machine or
// a split vote of the Sentinels can cause that. An attempt that found wrong data is kept even if it is
// inconclusive, except when the plan has a Service, because the counts of those trials are averaged.
func (c *cell) runConclusive(ctx context.Context, common *sharedServers, exclusive bool) (*outcome, error) {
	for repeats := 0; ; repeats++ {
		o, err := c.run(ctx, common, exclusive)
		if err != nil || o.trial.Inconclusive == "" || o.trial.WrongData() && c.service == nil || repeats == maxRepeats {
			return o, err
		}
	}
}

// run runs the cell once. After an error the outcome has what was observed until
// then, or is nil if the trial did not begin.
func (c *cell) run(ctx context.Context, common *sharedServers, exclusive bool) (_ *outcome, err error) {
	t := &trial{
		cell: c, exclusive: exclusive, evidence: c.evidence(), gone: map[int64]bool{},
		payments: common.payments, prefix: fmt.Sprintf("lockcost:%08x:%s", rand.Uint32(), c.hashTag()),
	}
	defer func() { err = errors.Join(err, t.close()) }()
	if err := t.startServers(ctx, common.servers); err != nil {
		return nil, err
	}
	if err := t.connectClients(ctx, common); err != nil {
		return nil, err
	}
	e := t.evidence
	err = t.runSteps(ctx)
	if err == nil && c.service == nil { // the traffic of a user's service includes its own retries
		t.countOrphans(ctx)
		err = t.retryUnpaid(ctx)
	}
	if _, ok := errors.AsType[*inconclusiveError](err); ok && ctx.Err() == nil {
		e.Trial.Inconclusive = err.Error()
		err = nil
	}
	err = errors.Join(err, t.traffic.Err(), t.collect(ctx))
	header := history.Header{
		Scenario: c.scenario.Name, Variant: c.scenario.Variant, Path: c.path.Label(), StartedAt: e.Trial.StartedAt,
		FaultNS: e.FaultNS, EndNS: e.EndNS, TTLNS: int64(c.ttl()), Charges: e.Charges, Payments: e.Payments,
	}
	return &outcome{trial: judge.Trial(e), ops: history.History{Header: header, Ops: e.Ops}}, err
}

// runSteps runs the scenario's steps, and returns when all traffic has ended.
func (t *trial) runSteps(ctx context.Context) error {
	s := t.cell.scenario
	begin := []step{requireProxies, requireNoFailover, beginFault}
	steps := sequence(slices.Concat([]step{requireExpiry}, s.Before, begin, s.Fault, []step{recordInjected}, s.After)...)
	if s.Needs.NoLoad {
		ctx, cancel := context.WithCancel(ctx)
		defer t.traffic.Wait()
		defer cancel() // after a failed step, jobs may be blocked forever
		err := sequence(steps, awaitJobs, requireNoFailover)(ctx, t)
		t.evidence.EndNS = t.clock.Now()
		return err
	}
	if t.cell.service != nil {
		return t.runService(ctx, steps)
	}
	warmup := max(minWarmup, t.cell.load.Hold+100*time.Millisecond) // until the number of held locks is steady
	return t.underLoad(ctx, t.traffic.StartLoad(ctx, t.cell.load, t.exclusive), sequence(wait(warmup), steps))
}

// serviceWarmup lets a JVM compile its locking code before the fault.
const serviceWarmup = 3 * time.Second

// runService runs a scenario's steps under the traffic of the user's service, with that service's round-trip times.
func (t *trial) runService(ctx context.Context, steps step) error {
	s := t.cell.plan.Service
	rtt := func(ns int64) env.RouteState { return env.RouteState{Delay: time.Duration(ns / 2)} }
	if err := sequence(
		network(rtt(s.ReplicaRTTNS), replicas, primary),
		network(rtt(s.ClientRTTNS), union(firstClient, secondClient), lockNodes),
	)(ctx, t); err != nil {
		return err
	}
	// Add a random time, so that the fault does not always hit the same moment in a client's polling cycle.
	warmup := serviceWarmup + rand.N(time.Second)
	return t.underLoad(ctx, t.traffic.StartService(ctx, t.cell.service), sequence(wait(warmup), steps))
}

// underLoad runs steps, and then stops the load.
func (t *trial) underLoad(ctx context.Context, stop func() (expired int64, err error), steps step) error {
	err := sequence(steps, requireOneSwitch)(ctx, t)
	t.evidence.EndNS = t.clock.Now()
	expired, loadErr := stop()
	t.evidence.Trial.Expired = expired
	switch {
	case err != nil:
		return err
	case errors.Is(loadErr, traffic.ErrExhausted):
		return inconclusive("%v", loadErr)
	}
	return loadErr
}

// countOrphans counts the locks that are left after every holder has tried to
// release its own.
func (t *trial) countOrphans(ctx context.Context) {
	locks, err := t.topology.Locks(ctx)
	switch {
	case !t.evidence.Locks:
	case err != nil:
		t.evidence.Notef("orphaned locks were not counted: %v", err)
	default:
		t.evidence.Orphans = new(int64(len(locks)))
	}
}

// retryUnpaid retries the orders that are still unpaid after the scenario, to find out whether they can be paid
// at all (see safety.Liveness).
func (t *trial) retryUnpaid(ctx context.Context) error {
	e := t.evidence
	if err := t.collect(ctx); err != nil {
		return err
	}
	for {
		if err := t.traffic.Retry(ctx, judge.ToRetry(e), retryPeriod); err != nil {
			return err
		}
		e.RetryLimit += retryPeriod
		r, ok := t.topology.(*topology.Replicated)
		e.NoReplica = ok && (t.cell.path.WaitsForReplicas() || t.cell.scenario.Needs.MinReplicas) && r.Alone(ctx)
		if err := t.collect(ctx); err != nil || e.RetryLimit >= t.retryLimit(judge.Liveness(e).Unpaid) {
			return err
		}
	}
}

// retryLimit returns how long it is worth retrying, given the reasons why orders are still unpaid. It returns 0
// if none of these reasons goes away with time.
func (t *trial) retryLimit(unpaid map[safety.Blocker]int64) (limit time.Duration) {
	if unpaid[safety.BlockedByError]+unpaid[safety.BlockedByLateAck] > 0 {
		limit = maxRetry
	}
	if unpaid[safety.BlockedByOrphanedLock]+unpaid[safety.BlockedByClaim] > 0 {
		limit = max(limit, t.cell.claimTTL()+expiryTimeout) // claimTTL is at least the TTL of a lock
	}
	return limit
}
