package failover

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"lockcost/bench/safety/history"
	"lockcost/bench/safety/internal/check"
	"lockcost/bench/safety/internal/client"
	"lockcost/bench/safety/internal/fault"
	"lockcost/bench/safety/internal/topology"
	"lockcost/bench/safety/internal/traffic"
	"lockcost/env"
	"lockcost/env/database"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/provider"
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

// trial is one run of a cell, on its own servers. It connects the parts that the
// steps of a scenario use.
type trial struct {
	cell      *cell
	exclusive bool   // no other trial runs at the same time
	prefix    string // of all keys
	clock     history.Clock
	stack     *env.Stack
	tables    *ledger.Tables // of the ledger that is audited
	payments  *provider.Process

	servers  *topology.Servers
	topology topology.Topology
	faults   *fault.Injector
	traffic  *traffic.Traffic
	takeover *traffic.Takeover // nil under load
	gone     map[int64]bool    // the orders of takeover whose locks have expired or were evicted
	evidence *check.Evidence
}

// outcome is the result of a trial.
type outcome struct {
	trial results.Trial
	ops   history.History
}

// runConclusive repeats an inconclusive trial, which a busy machine or a split vote
// of the Sentinels can cause. It never discards an attempt with wrong data, except
// where the counts are averaged.
func (c *cell) runConclusive(ctx context.Context, common *shared, exclusive bool) (*outcome, error) {
	var reasons []string
	for {
		o, err := c.run(ctx, common, exclusive)
		if err != nil {
			return o, err
		}
		o.trial.Retries = reasons
		if o.trial.Inconclusive == "" || o.trial.WrongData() && c.service == nil || len(reasons) == maxRepeats {
			return o, nil
		}
		reasons = append(reasons, o.trial.Inconclusive)
	}
}

// run runs the cell once. After an error the outcome has what was observed until
// then, or is nil if the trial did not begin.
func (c *cell) run(ctx context.Context, common *shared, exclusive bool) (_ *outcome, err error) {
	t := &trial{
		cell: c, exclusive: exclusive, evidence: check.NewEvidence(c.setup()), gone: map[int64]bool{},
		payments: common.payments, prefix: "lockcost:" + strings.ToLower(rand.Text()[:8]) + ":" + c.hashTag(),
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
	if err == nil && c.service == nil { // a service has its own retries
		t.countOrphans(ctx)
		err = t.retryUnpaid(ctx)
	}
	if _, ok := errors.AsType[*inconclusiveError](err); ok && ctx.Err() == nil {
		e.Partial.Inconclusive = err.Error()
		err = nil
	}
	err = errors.Join(err, t.traffic.Err(), t.collect(ctx))
	if c.service != nil {
		e.Partial.Strata = t.strata()
	}
	header := history.Header{
		Scenario: c.scenario.Name, Variant: c.scenario.Variant, Path: c.path.Label(), StartedAt: e.Partial.StartedAt,
		FaultNS: e.FaultNS, EndNS: e.EndNS, TTLNS: int64(c.ttl()), Charges: e.Charges, Payments: e.Payments,
	}
	return &outcome{trial: check.Trial(e), ops: history.History{Header: header, Ops: e.Ops}}, err
}

func (t *trial) startServers(ctx context.Context, servers env.Provider) (err error) {
	c := t.cell
	spec := c.spec()
	if t.exclusive {
		spec.Pin = placement.Current().Pin()
	}
	if t.stack, err = servers.Start(ctx, spec); err != nil {
		return err
	}
	t.clock.Start = time.Now()
	t.evidence.Partial.StartedAt = t.clock.Start.UTC()
	t.servers = topology.NewServers(t.stack)
	t.faults = fault.New(t.stack)
	if c.rtt > 0 {
		if err := t.stack.Delayer.Set(ctx, c.rtt, 0, 0); err != nil {
			return err
		}
		t.stack.Redis.NATMap = t.stack.Delayer.NATMap() // a cluster announces its replicas' proxies to clients too
	}
	t.topology, err = topology.Open(ctx, t.servers, topology.Config{
		Path: c.path, Prefix: t.prefix, Clock: t.clock, MinReplicas: c.scenario.Needs.MinReplicas,
	})
	return err
}

func (t *trial) connectClients(ctx context.Context, common *shared) (err error) {
	c := t.cell
	config := traffic.Config{
		Path: c.path, Orders: c.orders(),
		Options: client.Options{
			Settings: c.settings(), GuaranteedTTL: c.guaranteedTTL(), Timeout: c.acquireTimeout(), Clock: t.clock,
		},
	}
	config.Options.Settings.Prefix = t.prefix
	config.FirstOrder = common.reserve(config.Orders)
	ledgers, err := t.seed(ctx, common, config.FirstOrder)
	if err != nil {
		return err
	}
	for i, name := range env.Clients {
		config.Stacks[i] = t.clientStack(name)
		config.Stacks[i].Ledger, config.Providers[i] = ledgers[i], common.payments.Addr
	}
	switch first, needs := config.Stacks[0], c.scenario.Needs; {
	case needs.Pinned:
		first.Redis.Sentinels, first.Redis.MasterName = nil, ""
	case needs.LedgerProxy:
		first.Ledger, err = t.proxyLedger(ctx, first.Ledger)
	case needs.ProviderProxy:
		config.Providers[0], err = t.faults.Proxy(ctx, config.Providers[0])
	}
	if err != nil {
		return err
	}
	t.traffic, err = traffic.Open(ctx, config)
	return err
}

// seed puts the trial's orders into its ledger, and returns each client's data source name.
func (t *trial) seed(ctx context.Context, common *shared, first int64) (ledgers [2]string, err error) {
	replica := t.stack.LedgerReplica
	if replica == nil {
		t.tables = common.tables
		return [2]string{common.stack.Ledger, common.stack.Ledger}, t.tables.Seed(ctx, first, int(t.cell.orders()))
	}
	tables, err := ledger.CreateTables(ctx, replica.Primary, tablesPrefix)
	if err != nil {
		return ledgers, err
	}
	err = errors.Join(tables.Seed(ctx, first, int(t.cell.orders())), tables.Close(), replica.CatchUp(ctx))
	if err != nil {
		return ledgers, err
	}
	t.tables, err = ledger.ShareTables(ctx, replica.DSN, tablesPrefix)
	return [2]string{replica.Primary, replica.DSN}, err
}

// proxyLedger returns a data source name that leads to the ledger through a proxy.
func (t *trial) proxyLedger(ctx context.Context, dsn string) (string, error) {
	address, err := database.Parse(dsn)
	if err != nil {
		return "", err
	}
	addr, err := t.faults.Proxy(ctx, address.Addr)
	return address.WithAddr(addr), err
}

// clientStack returns a copy of the stack with the addresses that a client dials.
func (t *trial) clientStack(client string) *env.Stack {
	stack := *t.stack
	if !t.cell.scenario.Needs.ClientProxies || stack.Network == nil {
		return &stack
	}
	proxies := func(s *lock.Service) (addrs []string) {
		for _, node := range t.servers.Of(s) {
			addrs = append(addrs, stack.Network.Address(client, node))
		}
		return addrs
	}
	stack.Redis = stack.Network.Redis(client)
	stack.RedlockNodes = proxies(workloads.RedlockNodes)
	stack.Services = maps.Clone(stack.Services)
	for _, s := range workloads.Services() {
		access := stack.Services[s.Name]
		access.Addrs = proxies(s)
		stack.Services[s.Name] = access
	}
	return &stack
}

// runSteps runs the scenario's steps, and returns when all traffic has ended.
func (t *trial) runSteps(ctx context.Context) error {
	s := t.cell.scenario
	begin := []step{requireProxies, requireNoFailover, beginFault}
	steps := sequence(slices.Concat(s.Before, begin, s.Fault, s.After)...)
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

// underLoad runs steps, and then stops the load.
func (t *trial) underLoad(ctx context.Context, stop func() (expired int64, err error), steps step) error {
	err := sequence(steps, requireOneSwitch)(ctx, t)
	t.evidence.EndNS = t.clock.Now()
	expired, loadErr := stop()
	t.evidence.Partial.Expired = expired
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

// retryUnpaid tests liveness: see results.Liveness.
func (t *trial) retryUnpaid(ctx context.Context) error {
	e := t.evidence
	if err := t.collect(ctx); err != nil {
		return err
	}
	for {
		if err := t.traffic.Retry(ctx, check.ToRetry(e), retryPeriod); err != nil {
			return err
		}
		e.RetryLimit += retryPeriod
		e.Blocker = t.topology.Blocker(ctx)
		if err := t.collect(ctx); err != nil || e.RetryLimit >= t.retryLimit(check.Liveness(e).Unpaid) {
			return err
		}
	}
}

// retryLimit returns how long it can take until orders that are blocked can be paid.
func (t *trial) retryLimit(unpaid map[results.Blocker]int64) (limit time.Duration) {
	if unpaid[results.BlockedByError]+unpaid[results.BlockedByLateAck] > 0 {
		limit = maxRetry
	}
	if unpaid[results.BlockedByOrphanedLock]+unpaid[results.BlockedByClaim] > 0 {
		limit = max(limit, t.cell.claimTTL()+expiryTimeout) // no lock lasts longer than a claim
	}
	return limit
}

// collect updates the evidence from the clients, the ledger and the provider.
func (t *trial) collect(ctx context.Context) error {
	e := t.evidence
	e.Ops = t.traffic.History()
	first, n := t.traffic.Orders()
	var ledgerErr, providerErr error
	e.Charges, ledgerErr = t.tables.Charges(ctx, first, n)
	e.Payments, providerErr = t.payments.Payments(ctx, first, n)
	return errors.Join(ledgerErr, providerErr)
}

// close stops everything that the trial started.
func (t *trial) close() (err error) {
	if t.stack == nil {
		return nil
	}
	if t.takeover != nil && t.takeover.Process != nil {
		t.takeover.Process.Close()
	}
	if t.topology != nil {
		t.topology.Close()
	}
	if t.traffic != nil {
		err = t.traffic.Close()
	}
	if t.stack.LedgerReplica != nil {
		err = errors.Join(err, t.tables.Close())
	}
	t.servers.Close()
	return errors.Join(err, t.faults.Close(), t.stack.Close())
}
