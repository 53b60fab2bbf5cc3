// Package testbed measures one Schedule on prepared servers. It does not know which experiment that belongs to.
//
// A path is one way of protecting the job, such as a plain lock or a lock with a fencing token (see workloads.Path). A
// control is a path that takes no lock, such as ping. The ledger is the SQL database in which a job charges its order,
// and the driver is the load generator of package load. A network is one combination of added round-trip times (RTTs).
//
// New checks and warms up the servers of a Plan. Testbed.Measure (measurement.go) then connects the paths to them
// (servers.go), and runs their load.
package testbed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockcost/bench/cost/internal/awake"
	"lockcost/bench/cost/internal/delayserver"
	"lockcost/bench/cost/internal/monitor"
	"lockcost/bench/cost/internal/noise"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
	"lockcost/env/usage"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Testbed is a set of servers that is ready to be measured. The servers have been checked and warmed up,
// lockcost's tables exist, and the driver has been calibrated. The plan of a Testbed never changes. It is not
// safe for concurrent use.
type Testbed struct {
	Environment results.Environment
	Driver      latency.Driver
	Paths       []workloads.Path     // the control and the plan's paths, except those that the servers cannot run
	SkippedJobs []latency.SkippedJob // see Demands.SkipJobs

	servers
	skipped   []string // the paths that cannot run, each with the reason
	replicas  *int     // number of Redis replicas; nil if unknown
	meter     *usage.Meter
	primary   *monitor.Primary
	probe     *monitor.Probe // nil until ProbeRedis
	noise     noise.Watcher
	anomalies []latency.Anomaly
	reports   results.ServerReports
	refusals  map[latency.Conditions]error // see CheckRoom
}

// Demands says what a Testbed must have room for. It is checked before any load.
type Demands struct {
	// PeakRate is the highest rate of any schedule. If it is too high for spinning, the driver may use all CPUs.
	PeakRate float64
	// Connections lists the conditions under which the servers must have the connections for each path.
	Connections []latency.Conditions
	// PaymentRate, if not 0, is the rate at which the ledger must have the connections for the payments of at least one
	// path. SkipJobs moves the other paths from Testbed.Paths to Testbed.SkippedJobs, for good. The user's ledger gets
	// no more jobs than that while the testbed is prepared.
	PaymentRate float64
	SkipJobs    bool
	// RelayInDriver moves the proxy of the replicas off the servers' CPUs and into the driver, if that polls. It must not
	// be set if the driver's own limit could be mistaken for that of a path.
	RelayInDriver bool
	// BeforeLoad, unless it is nil, is called with Testbed.Paths once the servers have passed their checks.
	BeforeLoad func([]workloads.Path)
}

// New prepares the stack for the plan. It calls watch before steps that take long.
// The caller must call Close.
func New(ctx context.Context, plan Plan, d Demands, stack *env.Stack, watch func(step string)) (*Testbed, error) {
	if plan.needsAllCPUs(stack, d.PeakRate) {
		placement.Unpin()
	}
	t, err := openTestbed(ctx, plan, stack)
	if err != nil {
		return nil, err
	}
	t.reports = t.askServers(ctx).Reports()
	if err := t.prepare(ctx, d, watch); err != nil {
		return nil, errors.Join(err, t.Close(ctx))
	}
	return t, nil
}

// needsAllCPUs reports whether the driver should give up its pinning. That keeps it apart from servers on this machine,
// and lets it spin at low rates. Several drivers on one machine would all choose the same CPUs.
func (p Plan) needsAllCPUs(stack *env.Stack, peakRate float64) bool {
	p.Rate = peakRate
	schedule := p.load(Schedule{Conditions: p.Conditions(results.Network{})})
	return p.Share.Count > 0 || !stack.Owned && !stack.SharesDriverCPUs() && !load.Spins(schedule)
}

// openTestbed returns a Testbed whose tables exist, but whose servers have not been checked or warmed up.
func openTestbed(ctx context.Context, plan Plan, stack *env.Stack) (*Testbed, error) {
	namespace, err := newNamespace(ctx, plan, stack, "")
	if err != nil {
		return nil, err
	}
	return &Testbed{
		servers: servers{plan: plan, Stack: stack, namespace: namespace, pools: new(workloads.Pools)},
		skipped: plan.Skipped, meter: usage.NewMeter(stack), refusals: map[latency.Conditions]error{},
		replicas: monitor.ReplicaCount(ctx, stack), primary: monitor.WatchPrimary(ctx, stack.Redis),
	}, nil
}

func (t *Testbed) prepare(ctx context.Context, d Demands, watch func(step string)) (err error) {
	t.timeLedger(ctx)
	for _, path := range t.plan.Measured() {
		watch("checking that the servers can run " + path.Label())
		switch err := t.check(ctx, path); {
		case err == nil:
			t.Paths = append(t.Paths, path)
		case t.plan.SkipUnsupported && !path.Control && errors.Is(err, lock.ErrUnsupported):
			t.skipped = append(t.skipped, err.Error())
		default:
			return err
		}
	}
	if len(t.skipped) > 0 && !slices.ContainsFunc(t.Paths, isSubject) {
		return fmt.Errorf("no path can run: %s", t.skipped[len(t.skipped)-1])
	}
	if err := t.admitJobs(ctx, d); err != nil {
		return err
	}
	t.pools.Close() // the checks have filled some, and inspecting the servers takes connections too
	if t.Paths, err = workloads.Observe(ctx, t.Stack, t.baseSettings(), t.Paths); err != nil {
		return err
	}
	for _, c := range d.Connections {
		for _, path := range t.Paths {
			if err := t.unpaid(path).checkDemands(c, path); err != nil {
				return err
			}
		}
	}
	if err := checkProxyOverhead(ctx, t.Stack, t.plan); err != nil {
		return err
	}
	if err := t.describe(ctx); err != nil {
		return err
	}
	if d.BeforeLoad != nil {
		d.BeforeLoad(t.Paths)
	}
	watch("calibrating the driver")
	if t.Driver, err = choosePacing(ctx, t.servers, d); err != nil {
		return err
	}
	if t.relays = d.RelayInDriver && t.Driver.Spins && t.Stack.Delayer != nil; t.relays {
		t.Stack.Delayer.RelayInProcess()
	}
	if t.plan.Share.Count > 0 { // the warm-up would send the whole rate from each driver
		return t.join(ctx)
	}
	notes, err := warmUp(ctx, t.servers, t.Paths, watch)
	t.Environment.Notes = append(t.Environment.Notes, notes...)
	return err
}

func (t *Testbed) describe(ctx context.Context) (err error) {
	if err := t.configure(ctx, results.Network{}); err != nil {
		return err
	}
	if t.Environment, err = experiment.Describe(ctx, t.Stack); err != nil {
		return err
	}
	t.Environment.ReleaseCommand = t.releaseCommand
	t.Environment.Clients = experiment.Clients(t.Paths)
	if prioritizeRedis(t.Stack) {
		t.Environment.Placement.RedisPriority = "others lowered"
	}
	return nil
}

// join replaces the driver's private namespace, in which it checked the servers, with the one that all drivers
// share. Every driver removes the whole shared namespace when it ends.
func (t *Testbed) join(ctx context.Context) error {
	shared, err := newNamespace(ctx, t.plan, t.Stack, t.plan.Share.ID)
	if err != nil {
		return err
	}
	t.pools.Close() // that of the ledger is for the private tables
	private := t.namespace
	t.namespace = shared
	return errors.Join(private.Remove(ctx), shared.Register(ctx))
}

// KeepAwake keeps the servers' CPU from halting until the caller closes the returned process. It returns nil unless
// they share one CPU. That takes as much CPU time as the driver's polling, and so has the same conditions. On a larger
// machine it would slow down SMT siblings. It also lowers the CPU time that the servers are charged.
func (t *Testbed) KeepAwake(ctx context.Context) *reexec.Process {
	notChild := func(n env.Node) bool { return n.PID == 0 }
	if !t.Stack.Owned || len(t.Stack.Pinned) != 1 || slices.ContainsFunc(t.Stack.Nodes, notChild) ||
		!t.Driver.Spins || !load.Spins(load.Plan{}) {
		return nil
	}
	loop, _ := awake.Keep(ctx, t.Stack.Pinned[0]) // without it, the latencies only vary more
	return loop
}

// ProbeRedis watches Redis for stalls from now on, and notes them in the rounds. Close stops the probe.
func (t *Testbed) ProbeRedis(ctx context.Context) *monitor.Probe {
	t.probe = monitor.StartProbe(ctx, t.Stack, t.namespace.KeyPrefix())
	return t.probe
}

// Close removes lockcost's keys and tables, and nothing else.
func (t *Testbed) Close(ctx context.Context) error {
	t.probe.Close()
	t.noise.Close()
	t.pools.Close()
	err := t.namespace.Remove(ctx)
	if err != nil {
		t.namespace.Incidents = append(t.namespace.Incidents, err.Error())
	}
	err = errors.Join(err, t.meter.Close())
	t.primary.Close()
	return err
}

// Report adds what Measure and Close have found since the last call to anomalies, e.Incidents and e.Reports. It
// reports whether there were any anomalies or incidents.
func (t *Testbed) Report(anomalies *[]latency.Anomaly, e *results.Environment) (found bool) {
	found = t.anomalies != nil || t.namespace.Incidents != nil
	*anomalies, t.anomalies = append(*anomalies, t.anomalies...), nil
	e.Incidents, t.namespace.Incidents = t.namespace.AddIncidents(e.Incidents, t.namespace.Incidents...), nil
	e.Reports.Extend(t.reports...)
	t.reports = nil
	return found
}

// Subprocesses returns the helper processes of a Testbed. A program must first pass them to reexec.Main.
func Subprocesses() []reexec.Worker {
	return []reexec.Worker{awake.Worker(), delayserver.Worker(), noise.Worker(), proxy.Worker()}
}
