package drill

import (
	"cmp"
	"context"
	"errors"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/primary"
	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/client"
	"lockcost/bench/safety/internal/traffic"
	"lockcost/env"
	"lockcost/results/safety"
	"lockcost/results/store"
	"lockcost/workloads"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/provider"
)

const (
	ledgerConnections = 32 // size of the pool that all clients share
	minConnections    = 2  // spare connections in a pool, beyond those that the load keeps busy
)

// prepare checks the servers, connects the clients and starts the clock.
func (d *drill) prepare(ctx context.Context, dir *store.Dir[safety.Drill]) (err error) {
	for _, warning := range d.stack.Warnings {
		d.warnf("%s", warning)
	}
	r, plan := d.record, &d.plan
	if r.Environment, err = experiment.Describe(ctx, d.stack); err != nil {
		return err
	}
	d.settings = workloads.Settings{
		LockSettings: plan.LockSettings, Ledger: plan.Ledger,
		Prefix: d.namespace.KeyPrefix(), Tables: d.namespace.TablePrefix(),
	}
	r.Plan = safety.DrillPlan{
		RatePerS: plan.Rate, HoldNS: int64(plan.Hold), TTLNS: int64(plan.TTL), OpTimeoutNS: int64(plan.OpTimeout),
		WaitReplicas: plan.WaitReplicas, WaitTimeoutNS: int64(plan.WaitTimeout),
		Sentinels: len(d.stack.Redis.Sentinels), Shards: len(d.stack.Redis.Shards),
	}
	for _, step := range []func(context.Context) error{
		d.openLedger, d.checkPaths, d.namespace.Register, d.observeClients, d.connect,
	} {
		if err := step(ctx); err != nil {
			return err
		}
	}

	d.clock.Start = time.Now()
	r.StartedAt = d.clock.Start.UTC()
	replyTimeout := max(plan.OpTimeout, redis.StockReadTimeout)
	if d.observer, err = primary.Observe(ctx, d.stack.Redis, d.clock.Start, replyTimeout); err != nil {
		return err
	}
	r.Observable = d.observer.Observable()
	if !r.Observable {
		d.warnf("The endpoint does not report a run_id in INFO. The drill can find lost locks, " +
			"but if there are none it will be inconclusive.")
	}
	for _, p := range d.paths {
		p.traffic.SetClock(d.clock)
		if p.history, err = history.Create(dir.Path(safety.DrillHistoryName(p.Label()))); err != nil {
			return err
		}
	}
	return nil
}

func (d *drill) openLedger(ctx context.Context) (err error) {
	if !d.plan.Ledger {
		return nil
	}
	const roundTrips = 6 // round trips of a job
	rtt := d.stack.Budgets[env.KindLedger].RTT
	need := minConnections + int(d.plan.Rate*float64(len(d.plan.Paths))*roundTrips*rtt.Seconds())
	settings := d.settings
	settings.Workers = max(ledgerConnections, 2*need)
	settings.Demands = map[env.Kind]workloads.Demand{env.KindLedger: {Need: need}}
	if err := settings.CheckDemands(d.stack); err != nil {
		return err
	}
	if err := d.namespace.CreateTables(ctx, false); err != nil {
		return err
	}
	d.settings.DB, err = workloads.OpenLedger(ctx, d.stack, settings, d.namespace.Tables.Watch())
	return err
}

// checkPaths checks that the servers can run each path. With Plan.SkipUnsupported it removes the unsupported
// paths from the plan, and fails only if none is left.
func (d *drill) checkPaths(ctx context.Context) error {
	var supported []workloads.Path
	var skipped error
	for _, path := range d.plan.Paths {
		switch err := path.Probe(ctx, d.stack, d.settings); {
		case err == nil:
			supported = append(supported, path)
		case d.plan.SkipUnsupported && errors.Is(err, lock.ErrUnsupported):
			skipped = err
			d.warnf("Skipped: %v.", skipped)
			d.record.Plan.Skipped = append(d.record.Plan.Skipped, skipped.Error())
		default:
			return err
		}
	}
	d.plan.Paths = supported
	if supported == nil {
		return skipped
	}
	return nil
}

func (d *drill) observeClients(ctx context.Context) (err error) {
	d.plan.Paths, err = workloads.Observe(ctx, d.stack, d.settings, d.plan.Paths)
	d.record.Environment.Clients = experiment.Clients(d.plan.Paths)
	return err
}

// connect starts the payment provider, creates each path's orders and connects its two clients.
func (d *drill) connect(ctx context.Context) (err error) {
	need := minConnections + int(d.plan.Rate*2*d.stack.Budgets[env.KindRedis].RTT.Seconds()) // 2 round trips per job
	want := max(d.plan.connections(), 2*need)
	d.settings.Workers = want
	d.settings.Demands = map[env.Kind]workloads.Demand{
		env.KindRedis: {Need: need, Want: want, Clients: 2, Paths: d.plan.Paths},
	}
	if err := d.settings.CheckDemands(d.stack); err != nil {
		return err
	}
	if d.payments, err = provider.Start(ctx, provider.Options{}); err != nil {
		return err
	}
	orders := d.plan.orders()
	for i, path := range d.plan.Paths {
		p := &pathRun{Path: path, prefix: d.settings.Prefix, shards: d.stack.Redis.Shards, firstOrder: int64(i) * orders}
		if d.plan.Ledger {
			if err := d.namespace.Tables.Seed(ctx, p.firstOrder, int(orders)); err != nil {
				return err
			}
		}
		p.traffic, err = traffic.Open(ctx, traffic.Config{
			Path: path.WithStockTimeouts(), Stacks: [2]*env.Stack{d.stack, d.stack},
			FirstOrder: p.firstOrder, Orders: orders, Providers: [2]string{d.payments.Addr, d.payments.Addr},
			Options: client.Options{
				Settings: d.settings, GuaranteedTTL: cmp.Or(path.Lease(d.plan.TTL), d.plan.TTL), Timeout: d.plan.OpTimeout,
			},
		})
		if err != nil {
			return err
		}
		d.paths = append(d.paths, p)
	}
	return nil
}

// cleanUp disconnects, and removes the drill's keys and tables.
func (d *drill) cleanUp(ctx context.Context) error {
	errs := []error{d.payments.Close()}
	if d.observer != nil {
		d.observer.Close()
	}
	for _, p := range d.paths {
		errs = append(errs, p.traffic.Close())
	}
	if d.settings.DB != nil {
		errs = append(errs, d.settings.DB.Close())
	}
	return errors.Join(append(errs, d.namespace.Close(ctx, lockNames(d.paths...)))...)
}
