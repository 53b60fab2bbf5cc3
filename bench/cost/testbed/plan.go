package testbed

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/cost/internal/drivers"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/env/external"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Plan describes the job, its paths, the servers and the load. Rates are per second.
type Plan struct {
	workloads.LockSettings

	Paths  []workloads.Path // without ping, which is measured as well unless NoPing is set or there are hot keys
	NoPing bool
	Rate   float64 // at which the paths are checked and the driver is calibrated; each Schedule has its own
	// Instances and Pool describe the service's connections to its lock: see workloads.Settings.
	Instances, Pool int
	// Keys is the number of hot keys, each of which protects one account.
	// HotShare is the share of the jobs, from 0 to 1, that pay from one of these accounts. Every other job has
	// a key of its own.
	Keys     int
	HotShare float64

	Duration time.Duration // measured time of each path in a round
	Warmup   time.Duration // before each schedule, unless a job takes longer
	Rounds   int           // number of rounds on each network
	Arrivals load.Arrivals
	Workers  int           // maximum operations in flight; 0 derives it from the rate
	Seed     uint64        // for the order of the paths and for Poisson arrivals
	Hold     time.Duration // of each call to the payment provider
	// HoldUnder, if not nil, replaces Hold where the time of that call depends on the conditions.
	HoldUnder func(latency.Conditions) time.Duration

	// SkipUnsupported skips paths that the servers cannot run, and lists them in the record.
	// At least one path must remain.
	SkipUnsupported bool
	Skipped         []string      // paths that the caller has already skipped, each with the reason
	Share           drivers.Share // this driver's part, if several drivers share the load

	// These are the round-trip times to add. The i-th values form the i-th network. A list with a single value
	// applies to all networks.
	ReplicaRTTs, LedgerRTTs, ClientRTTs []time.Duration
	// ReplicaNagle applies to each network that has an RTT to the replicas: see results.Network. OneState says that the
	// replicas are only ever in the state that ReplicaNagle gives. If neither is set, WithStatesOf decides.
	ReplicaNagle, OneState bool
	lacksSlowState         bool // see latency.Stack.LacksSlowState

	Ledger bool // whether there is a ledger; without one, paths only acquire and release
	// These two are passed to the servers: see env.Spec.
	Durability    env.Durability
	RelaxedLedger bool
	// LedgerSync measures the first network a second time, with a ledger that syncs each commit to disk. The
	// rate is lowered so that the disk is not overloaded.
	LedgerSync bool
	// LedgerReplicaRTT, if not 0, gives the ledger a replica at that distance, and repeats the measurement of LedgerSync,
	// which must be set, with commits that wait for it.
	LedgerReplicaRTT time.Duration
	// Nodes is how many servers to start for each lock service, by its name.
	// Services that are missing here have their default number.
	Nodes map[string]int
}

// DefaultPlan returns the default settings, without paths.
func DefaultPlan() Plan {
	return Plan{
		Rate: 1000, Rounds: 20, Duration: 500 * time.Millisecond, Warmup: 150 * time.Millisecond,
		Arrivals: load.Poisson, LockSettings: workloads.DefaultLockSettings(),
		HotShare: 1, Ledger: true,
	}
}

// LowRate is a rate, in jobs per second, that is too low to cause a queue on any machine that can run the
// servers, but high enough to yield the samples for a P99 within seconds.
const LowRate = 200

// Conditions returns the conditions for measuring on network n: the plan's rate, and whether jobs charge an
// order in the ledger.
func (p Plan) Conditions(n results.Network) latency.Conditions {
	c := latency.Conditions{RatePerS: p.Rate, Effect: latency.EffectNone, Network: n}
	if p.Ledger {
		c.Effect = latency.EffectCharge
	}
	return c
}

// Spec returns the servers that the plan's paths need.
func (p Plan) Spec() env.Spec {
	// The spec always includes Redis, even if no path locks there, because the ping control needs it.
	spec := env.Spec{
		Ledger: p.Ledger, Durability: p.Durability, RelaxedLedger: p.RelaxedLedger,
		LedgerReplica: p.LedgerReplicaRTT > 0, LedgerReplicaRTT: p.LedgerReplicaRTT,
		NoSnapshots: true, // Redis is nearly empty, so a snapshot would measure only this machine's disk
	}
	proxied := func(n results.Network) bool { return p.proxyRTTs(n) != results.Network{} }
	spec.Delays = slices.ContainsFunc(p.Networks(), proxied)
	for _, path := range p.Paths {
		spec = spec.Merge(path.Needs(p.Settings()))
	}
	return spec
}

// Settings returns the settings for opening the plan's paths. They do not contain any addresses yet.
func (p Plan) Settings() workloads.Settings {
	return workloads.Settings{
		LockSettings: p.LockSettings, Workers: p.workers(p.Rate), Ledger: p.Ledger, Nodes: p.Nodes,
		Instances: p.Instances, Pool: p.Pool,
	}
}

// withControl returns ping and the plan's paths.
func (p Plan) withControl() []workloads.Path {
	ping := workloads.DefaultControls()
	isPing := func(path workloads.Path) bool { return path.Name == ping[0].Name }
	return append(ping, slices.DeleteFunc(slices.Clone(p.Paths), isPing)...)
}

// Measured returns the paths of a round. With hot keys it leaves out ping, which says nothing about the wait for a key.
func (p Plan) Measured() []workloads.Path {
	if p.NoPing || p.Keys > 0 {
		return p.Paths
	}
	return p.withControl()
}

// hasClients reports whether any path uses an out-of-process lock client.
func (p Plan) hasClients() bool {
	return slices.ContainsFunc(p.Paths, func(path workloads.Path) bool { return path.Client() != nil })
}

// Uses reports whether any path other than the control uses the service.
func (p Plan) Uses(service *lock.Service) bool {
	return slices.ContainsFunc(p.Paths, func(path workloads.Path) bool {
		return slices.Contains(path.Services(), service)
	})
}

func isSubject(path workloads.Path) bool { return !path.Control }

// AdaptTo limits the plan to what the user's servers offer. See SkipPaths for its error.
func (p *Plan) AdaptTo(servers external.Backend) error {
	p.Ledger = p.Ledger && servers.Ledger != ""
	p.NoPing = p.NoPing || !servers.HasRedis()
	missing := map[*lock.Service]string{}
	if n := len(servers.RedlockNodes); n > 0 {
		p.Nodes = map[string]int{workloads.RedlockNodes.Name: n}
	} else {
		missing[workloads.RedlockNodes] = "--redlock"
	}
	for _, s := range workloads.Services() {
		if servers.Services[s.ServerKind] == nil {
			missing[s] = "--" + s.Name
		}
	}
	return p.SkipPaths(missing)
}

// SkipPaths drops the paths that the servers cannot run, if SkipUnsupported allows that. missing maps each service
// without an address to its flag. It is an error if a path that must stay needs one of those.
func (p *Plan) SkipPaths(missing map[*lock.Service]string) error {
	supported := []workloads.Path{}
	for _, path := range p.Paths {
		reason := ""
		if path.NeedsLedger() && !p.Ledger {
			reason = "needs a ledger"
		}
		if path.Synced() && p.Durability == env.Relaxed {
			reason = fmt.Sprintf("needs fsync, which --durability %s disables", env.Relaxed)
		}
		for _, service := range path.Services() {
			if flag := missing[service]; flag != "" {
				reason = fmt.Sprintf("no %s was given", flag)
				if !p.SkipUnsupported {
					return fmt.Errorf("--paths %s: needs the addresses of its servers in %s", path.Label(), flag)
				}
			}
		}
		if reason != "" && p.SkipUnsupported {
			p.Skipped = append(p.Skipped, fmt.Sprintf("path %s: %s", path.Label(), reason))
		} else {
			supported = append(supported, path) // if it is unsupported, CheckSettings reports why
		}
	}
	p.Paths = supported
	return nil
}

// Connect connects to the user's servers, without any load.
func (p Plan) Connect(ctx context.Context, servers external.Backend) (*env.Stack, error) {
	need := p.Spec()
	need.Replicas = 0 // each path checks for the replicas that it needs
	need.NoRedis = p.NoPing && !p.Uses(workloads.Redis)
	servers.Drivers = p.Share.Count
	return servers.Start(ctx, need)
}
