package testbed

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"lockcost/bench/cost/internal/dataset"
	"lockcost/bench/cost/internal/job"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/poll"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/pool"
)

// servers connects paths to a set of running servers. The paths use only the keys and tables of the namespace.
type servers struct {
	plan      Plan
	Stack     *env.Stack
	namespace *dataset.Namespace
	pools     *workloads.Pools
	// replicaWait is how long an acquire with WAIT and its release took on the user's servers, as measured by
	// check. It is 0 if that was not measured.
	replicaWait time.Duration
	// ledgerTime is how long a job may spend in the ledger, as timeLedger or the slowest round has found.
	ledgerTime time.Duration
	relays     bool // see Demands.RelayInDriver
	// releaseCommand is the command with which some path releases its lock in place of a script, or "".
	releaseCommand string
}

// newNamespace returns a namespace for the plan. A sharedID of "" makes it private to this driver.
func newNamespace(ctx context.Context, plan Plan, stack *env.Stack, sharedID string) (*dataset.Namespace, error) {
	paths := plan.Paths
	if stack.Redis.Primary != "" { // the calibration takes locks there, even if no path does
		paths = plan.withControl()
	}
	return dataset.NewNamespace(ctx, stack, dataset.Options{
		Paths: paths, TTL: plan.TTL, Ledger: plan.Ledger, SharedID: sharedID, Driver: plan.Share.Number,
	})
}

// sessions are the open paths of a schedule. They share one pool to the ledger, which has few connections to spare, so
// that none gets a faster server thread than another. A job holds no connection to the ledger while it waits for Redis.
type sessions []*workloads.Session

func (s sessions) close() {
	for _, session := range s {
		session.Close()
	}
}

// err returns the errors of any lock clients that can no longer be used, or nil.
func (s sessions) err() (err error) {
	for _, session := range s {
		err = errors.Join(err, session.Err())
	}
	return err
}

// baseSettings returns the plan's settings with the namespace's prefixes.
func (s servers) baseSettings() workloads.Settings {
	settings := s.plan.Settings()
	settings.Prefix = s.namespace.KeyPrefix()
	settings.Tables = s.namespace.TablePrefix()
	settings.Clients = &s.namespace.Clients
	return settings
}

func (s servers) settings(c latency.Conditions) workloads.Settings {
	settings := s.baseSettings()
	settings.Workers = s.plan.workers(c.RatePerS)
	settings.Ledger = c.Effect == latency.EffectCharge
	settings.LedgerRTT = c.RTT(results.LedgerRTT)
	if !s.plan.clientProxy() {
		settings.RedisRTT = c.RTT(results.ClientRTT)
	}
	return settings
}

// pooledSettings returns the settings with which a schedule opens its paths. If their pools need too many connections,
// it combines those of WAIT with the others. Next it gives up those of the paths outside the schedule. If that is not
// enough, the error wraps env.ErrBudget.
func (s servers) pooledSettings(c latency.Conditions, paths ...workloads.Path) (workloads.Settings, error) {
	settings := s.settings(c)
	settings.Pools = s.pools
	settings.Demands = s.demands(c, paths)
	if demand := settings.Demands[env.KindRedis]; settings.CheckDemands(s.Stack) != nil {
		demand.Combined = true
		settings.Demands[env.KindRedis] = demand
	}
	if demand := settings.Demands[env.KindRedis]; settings.CheckDemands(s.Stack) != nil {
		others := slices.DeleteFunc(demand.Paths[len(paths):], func(p workloads.Path) bool { return p.Client() == nil })
		demand.Paths = slices.Concat(paths, others) // a lock library stays connected
		settings.Demands[env.KindRedis] = demand
	}
	return settings, settings.CheckDemands(s.Stack)
}

// LacksConnections reports whether a path has to run alone, because the pools of all paths cannot be open at once, or
// because its WAIT could drain a pool that others use.
func (s servers) LacksConnections(c latency.Conditions, path workloads.Path, all []workloads.Path) bool {
	if c.Effect == latency.EffectCharge {
		all = slices.DeleteFunc(slices.Clone(all), s.plan.holdsConnection) // those run alone anyway
	}
	settings, err := s.pooledSettings(c, all...)
	return err != nil || path.WaitsForReplicas() && settings.Demands[env.KindRedis].Combined
}

// checkDemands returns an error that wraps env.ErrBudget if a schedule would need too many connections.
func (s servers) checkDemands(c latency.Conditions, paths ...workloads.Path) error {
	_, err := s.pooledSettings(c, paths...)
	return err
}

// configure sets the round-trip times of the proxies for network n. It also makes Redis sync every write if one
// of the paths needs that, and otherwise restores the setting that Redis was started with.
func (s servers) configure(ctx context.Context, n results.Network, paths ...workloads.Path) error {
	if s.relays && n.ReplicaRTTNS > 0 {
		defer keepPolling(ctx)() // a proxy that was calibrated while the driver slept would add too little
	}
	if err := setProxies(ctx, s.Stack, s.plan.proxyRTTs(n)); err != nil {
		return err
	}
	if !s.Stack.Owned || s.Stack.Redis.Primary == "" || !slices.ContainsFunc(s.plan.Paths, workloads.Path.Synced) {
		return nil
	}
	return env.AppendFsync(ctx, s.Stack, slices.ContainsFunc(paths, workloads.Path.Synced))
}

// open configures the servers and connects the paths.
func (s servers) open(ctx context.Context, c latency.Conditions, paths ...workloads.Path) (_ sessions, err error) {
	if err := s.configure(ctx, c.Network, paths...); err != nil {
		return nil, err
	}
	if s.plan.LedgerReplicaRTT > 0 {
		if err := s.Stack.LedgerReplica.WaitFor(ctx, c.LedgerReplicaRTTNS > 0); err != nil {
			return nil, err
		}
	}
	if s.plan.LedgerSync {
		if err := env.SyncLedger(ctx, s.Stack, c.LedgerSync); err != nil {
			return nil, err
		}
	}
	settings, err := s.pooledSettings(c, paths...)
	if err != nil {
		return nil, err
	}
	if err := s.pools.Resize(s.Stack, settings); err != nil {
		return nil, err
	}
	var open sessions
	defer func() {
		if err != nil {
			open.close()
			s.pools.Close() // the others may be broken too
		}
	}()
	if settings.Ledger {
		settings.DB, err = s.pools.Ledger(ctx, s.Stack, settings, s.namespace.Tables.Watch(), ledger.WithoutFallback())
		if err != nil {
			return nil, err
		}
	}
	for _, path := range paths {
		session, err := path.Open(ctx, s.Stack, settings)
		if err != nil {
			return nil, err
		}
		open = append(open, session)
	}
	return open, nil
}

// failoverTimeout is how long to wait for servers that answered before. If a primary dies
// between two schedules, Sentinel needs about 6 s to replace it.
const failoverTimeout = 15 * time.Second

// stallTimeout is how long to wait for a server to let go of the connections of an earlier schedule.
const stallTimeout = 2 * time.Minute

// stalled reports whether one of the user's servers still has connections that lockcost has closed.
func (s servers) stalled() bool {
	for _, budget := range s.Stack.Budgets {
		if budget.Limiter.Lingering() > 0 {
			return true
		}
	}
	return false
}

// reopen is like open, but retries until failoverTimeout. If a server refuses some of the connections
// (pool.ErrLimit), it retries only once, in case the server was failing at that moment. Attempts during a
// stall do not count, until stallTimeout.
func (s servers) reopen(ctx context.Context, c latency.Conditions, paths ...workloads.Path) (sessions, error) {
	const pause = 500 * time.Millisecond
	start := time.Now()
	for deadline, refusals := start.Add(failoverTimeout), 0; ; {
		open, err := s.open(ctx, c, paths...)
		if err == nil || errors.Is(err, env.ErrBudget) || poll.Sleep(ctx, pause) != nil {
			return open, err
		}
		if s.stalled() && time.Since(start) < stallTimeout {
			deadline = time.Now().Add(failoverTimeout)
		} else if errors.Is(err, pool.ErrLimit) {
			refusals++
		}
		if refusals > 1 || time.Now().After(deadline) {
			return nil, err
		}
	}
}

// firstAckTimeout is how long a replica that has just come online may take to acknowledge its first write.
const firstAckTimeout = 3 * time.Second

// check verifies that the servers have what the path needs, and does one operation, so that
// a path that cannot work is refused before any load.
func (s *servers) check(ctx context.Context, path workloads.Path) error {
	waitTimeout := s.plan.WaitTimeout
	if path.Synced() {
		defer func() { s.plan.WaitTimeout = waitTimeout }()
		// Without load, a replica reports what it has synced only once a second.
		s.plan.WaitTimeout = max(s.plan.WaitTimeout, firstAckTimeout)
	}
	// Call Register before opening the path. It briefly opens a pool of its own, and the server's connection
	// budget has no room for both pools at once.
	if err := s.namespace.Register(ctx); err != nil {
		return err
	}
	conditions := s.plan.Conditions(results.Network{})
	open, err := s.unpaid(path).open(ctx, conditions, path)
	if err != nil {
		return err
	}
	defer open.close()
	if err := path.Check(ctx, open[0], s.settings(conditions)); err != nil {
		return err
	}
	s.releaseCommand = cmp.Or(s.releaseCommand, open[0].ReleaseCommand)
	data := s.namespace.Allocate(load.Plan{Rate: 1, Duration: time.Second}, conditions.Effect)
	t := job.Task{Dataset: data, Session: open[0]}
	if err := t.Seed(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, s.plan.OpTimeout+s.plan.WaitTimeout+2*firstAckTimeout)
	defer cancel()
	for deadline := time.Now().Add(firstAckTimeout); ; time.Sleep(50 * time.Millisecond) {
		err = t.RunOnce(ctx, 0)
		// Both errors can be temporary: a new replica may not acknowledge yet, and the first job may be so slow
		// that its lock expires.
		transient := errors.Is(err, lock.ErrUnreplicated) || errors.Is(err, lock.ErrLost)
		if !transient || time.Now().After(deadline) {
			break
		}
	}
	switch {
	case errors.Is(err, lock.ErrUnreplicated) && path.Synced():
		return lock.Unsupportedf("path %s: %v; set appendonly yes and appendfsync always on the primary and its replicas",
			path.Label(), err)
	case errors.Is(err, lock.ErrUnreplicated) && !s.Stack.Redis.Supports(env.CmdInfo):
		return lock.Unsupportedf("%s needs replicas, but fewer than %d acknowledged a lock within --wait-timeout %v",
			path.Label(), s.plan.WaitReplicas, s.plan.WaitTimeout)
	case errors.Is(err, lock.ErrUnreplicated): // the replicas are online but too slow, which is a result
		s.replicaWait = s.plan.WaitTimeout
	case errors.Is(err, lock.ErrLost):
		return fmt.Errorf("path %s: %w: it expired before one job was done; raise --ttl %v", path.Label(), err, s.plan.TTL)
	case err != nil:
		return fmt.Errorf("path %s: %w", path.Label(), err)
	case path.Synced() && !s.Stack.Owned:
		return s.checkSyncs(ctx, path, t.Session.Locker, waitTimeout)
	case path.WaitsForReplicas() && path.Client() == nil && !s.Stack.Owned:
		s.replicaWait = env.MinRTT(func() error { return lock.Probe(ctx, t.Session.Locker, t.Key(0)) })
	}
	return nil
}

// checkSyncs verifies that the user's servers sync most locks to disk within the timeout. It tries that for a second
// instead of reading appendfsync, because the replicas' setting counts too, and CONFIG is often blocked.
func (s *servers) checkSyncs(ctx context.Context, path workloads.Path, locker lock.Locker,
	timeout time.Duration) error {
	// A replica reports a sync only when the next lock asks for it, so the locks must follow each other closely.
	rate := max(3, min(s.plan.Rate, max(50, 4/timeout.Seconds()), 500))
	data := s.namespace.Allocate(load.Plan{Rate: rate, Duration: time.Second}, latency.EffectNone)
	var slow atomic.Int64
	var wg sync.WaitGroup
	for slot := range data.Slots {
		wg.Go(func() {
			start := time.Now()
			lease, err := locker.TryLock(ctx, data.Key(slot), s.plan.TTL)
			if err != nil || time.Since(start) > timeout {
				slow.Add(1)
			}
			if err == nil {
				_ = lease.Unlock(ctx)
			}
		})
		time.Sleep(time.Duration(float64(time.Second) / rate))
	}
	wg.Wait()
	if 10*slow.Load() > data.Slots {
		return lock.Unsupportedf("%s: %d of %d locks were not on disk within --wait-timeout %v; set appendfsync always on "+
			"the primary and its replicas, or measure everysec with --wait-timeout 2500ms --op-timeout 3s",
			path.Label(), slow.Load(), data.Slots, timeout)
	}
	return nil
}

// prioritizeRedis raises the scheduling priority of Redis above that of the ledger and the Sentinels, which
// share its CPUs. Otherwise the P99 of Redis would mostly show how long it waits for the ledger to give up a
// CPU. It applies only to servers that lockcost has pinned to CPUs, and reports whether it has.
func prioritizeRedis(stack *env.Stack) bool {
	if len(stack.Pinned) == 0 { // the servers may be on the driver's CPUs
		return false
	}
	var redis, ledger []int
	for _, n := range stack.Nodes {
		switch {
		case n.PID == 0:
		case n.Kind == env.KindRedis:
			redis = append(redis, n.PID)
		case n.Kind == env.KindLedger:
			ledger = append(ledger, n.PID)
		}
	}
	return placement.Prioritize(redis, ledger)
}
