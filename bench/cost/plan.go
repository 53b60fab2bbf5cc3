// Package cost measures how much latency each path adds to a job. A path is one way of protecting the job, such
// as a plain lock or a lock with a fencing token (see workloads.Path). A control is a path that takes no lock,
// such as ping, and shows what the network and the machine take by themselves. The ledger is the SQL database
// in which a job charges its order, and the driver is the load generator of package load.
//
// A measurement consists of rounds. In each round, the paths take turns in short slices of one Schedule, and
// each path's result is a latency.Round. A network is one combination of round-trip times (RTTs) that
// lockcost adds to the connections. All results are saved in a record (see latency.Record).
//
// Start reading at Run. Each of these parts uses only those below it:
//
//   - Run (run.go) creates a record, or resumes one.
//   - A runner (rounds.go) asks what is measured next, measures it and records it, until nothing is left.
//   - The answer comes from planner.next (next.go), a pure function of the plan and of what has been measured. It
//     chooses the rates (rates.go, queue.go), and adds a replica that has reconnected (reconnected.go). For a sweep
//     (sweep.go), it comes from the functions in ladder.go.
//   - A Testbed (testbed.go) holds the prepared servers. Its Measure method runs one Schedule (measurement.go).
//     It also calibrates the driver (pacing.go) and warms up servers and lock libraries (warmup.go), and
//     skips the jobs for whose payments the ledger has too few connections (payment.go).
//   - The type servers (servers.go) connects paths to the servers. Its pools are sized in pools.go, and
//     services.go works out how durable a lock is.
//   - A Plan (plan.go, check.go, network.go, distributed.go, convert.go) says what to measure.
//   - The internal packages do not depend on Plan. Package job times one job, dataset provides its keys and
//     orders, monitor watches the servers, noise watches the machine, awake keeps their CPU from halting, and
//     intervallog writes the logs.
package cost

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"lockcost/bench/cost/internal/job"
	"lockcost/bench/load"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/stats"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// These bound the number of workers if the plan does not set it.
const (
	minWorkers        = 64
	maxWaitingWorkers = 4096 // besides those that hold a lock
)

// Plan describes what to measure. Rates are per second.
type Plan struct {
	workloads.LockSettings
	Deployment
	HotKeys
	JobRounds

	Paths []workloads.Path // without ping, which is always measured as well
	SLOs  []latency.SLO    // each path is checked against these
	Rate  float64
	// Rates, if set by AsSweep, makes the run a sweep. Each path is then measured at these rates, and at higher
	// ones up to MaxRate until it misses an SLO.
	Rates   []float64
	MaxRate float64
	// Instances and Pool describe the service's connections to its lock: see workloads.Settings.
	Instances, Pool int

	Duration time.Duration // measured time of each path in a round
	Warmup   time.Duration // before each schedule, unless a job takes longer
	Rounds   int           // number of rounds on each network
	Arrivals load.Arrivals
	Workers  int           // maximum operations in flight; 0 derives it from the rate
	Seed     uint64        // for the order of the paths and for Poisson arrivals
	Hold     time.Duration // of each call to the payment provider
	// NagleHold, if not 0, replaces Hold in the steps of a sweep's latency.SeriesNagle.
	NagleHold time.Duration

	// SkipUnsupported skips paths that the servers cannot run, and lists them in the record.
	// At least one path must remain.
	SkipUnsupported bool
	Skipped         []string // paths that the caller has already skipped, each with the reason
	Share           Share    // this driver's part, if several drivers share the load
}

// HotKeys describes the locks that many jobs compete for.
type HotKeys struct {
	// Keys is the number of hot keys, each of which protects one account.
	// HotShare is the share of the jobs, from 0 to 1, that pay from one of these accounts. Every other job has
	// a key of its own.
	Keys     int
	HotShare float64
	// Utilizations, if set, replaces Rate by one rate for each element. An element is the share of the time for
	// which the first path should keep each hot key locked.
	Utilizations []float64
}

// JobRounds says how the rounds that measure whole jobs differ from those of the acquire.
type JobRounds struct {
	// JobRate, if not 0, is the rate at which whole jobs are measured. If it is 0, they are measured at Rate,
	// halved until the ledger can keep up. If the two rates differ, or if a busy ledger shares one CPU with
	// Redis, the acquire is measured separately, at Rate and without the ledger.
	JobRate float64
	// JobDuration, if not 0, replaces Duration in the rounds that measure only the job, which include those of
	// LedgerSync. If their rate is lowered, they are lengthened up to Duration, or as far as a P99 needs.
	JobDuration time.Duration
	// OneRate omits the separate measurement of the acquire, which then runs at the same rate as the job. If
	// the rate is lowered, the rounds become longer, so that each still has enough samples for a P99.
	OneRate bool
}

// Deployment describes the servers, and the networks between them.
type Deployment struct {
	// These are the round-trip times to add. The i-th values form the i-th network. A list with a single value
	// applies to all networks.
	ReplicaRTTs, LedgerRTTs, ClientRTTs []time.Duration
	// ReplicaNagle applies to each network that has an RTT to the replicas: see results.Network.
	ReplicaNagle bool
	// BothStates measures the acquire of the paths that wait for a distant replica a second time, as if with
	// ReplicaNagle. It has no effect with hot keys, or on a system that cannot simulate that state.
	BothStates bool

	Ledger bool // whether there is a ledger; without one, paths only acquire and release
	// Durability is passed to the servers: see env.Spec.
	Durability env.Durability
	// RelaxedLedger is passed to the servers: see env.Spec.
	RelaxedLedger bool
	// LedgerSync measures the first network a second time, with a ledger that syncs each commit to disk. The
	// rate is lowered so that the disk is not overloaded.
	LedgerSync bool
	// Nodes is how many servers to start for each lock service, by its name.
	// Services that are missing here have their default number.
	Nodes map[string]int
}

// DefaultPlan returns the defaults of `lockcost run`, without paths.
func DefaultPlan() Plan {
	return Plan{
		Rate: 1000, Rounds: 20, Duration: 500 * time.Millisecond, Warmup: 150 * time.Millisecond,
		Arrivals: load.Poisson, LockSettings: workloads.DefaultLockSettings(),
		HotKeys:    HotKeys{HotShare: 1},
		Deployment: Deployment{Ledger: true},
	}
}

// workers returns the maximum number of operations in flight at a rate. Unless p.Workers is set, that is twice
// the number needed if every operation runs until its timeout, so that the workers are never the bottleneck.
func (p Plan) workers(rate float64) int {
	timeout := max(p.OpTimeout, p.WaitTimeout) + p.AcquireTimeout
	within := func(d time.Duration) float64 { return 2 * rate / float64(max(p.Share.Count, 1)) * d.Seconds() }
	hold := p.providerCalls(p.Paths...) * max(p.Hold, p.nagleHold())
	need := min(within(timeout+hold), within(hold)+maxWaitingWorkers)
	return cmp.Or(p.Workers, int(min(max(math.Ceil(need), minWorkers), load.MaxWorkers)))
}

// LowRate is a rate, in jobs per second, that is too low to cause a queue on any machine that can run the
// servers, but high enough to yield the samples for a P99 within seconds.
const LowRate = 200

// roundSamples is the number of samples that a round needs for a P99.
const roundSamples = 500

// DefaultDuration returns the default for p.Duration. At LowRate or more, it is long enough for each round to
// have a P99 of its own. If several drivers share the load, they have to pause between runs, so it returns a
// longer duration.
func (p Plan) DefaultDuration() time.Duration {
	const maxDuration = roundSamples * time.Second / LowRate
	if p.sweeps() { // stepDuration lengthens the rounds at low rates
		return DefaultPlan().Duration
	}
	if p.Keys > 0 {
		return p.hotDuration()
	}
	if p.Share.Count > 0 || !(p.Rate > LowRate) {
		return maxDuration
	}
	return max(DefaultPlan().Duration, time.Duration(roundSamples/p.Rate*float64(time.Second)).Round(time.Millisecond))
}

// DefaultRounds returns the default for p.Rounds, which gives each path about as much measured time as the
// default plan does. Except with hot keys and in a sweep it is at least nine, because a single stall then does not
// widen a confidence interval.
func (p Plan) DefaultRounds() int {
	switch {
	case p.sweeps(), p.Keys > 0 && len(p.SLOs) > 0:
		return stats.MinRounds
	case p.Keys > 0:
		return 1
	}
	d := DefaultPlan()
	return max(9, int(time.Duration(d.Rounds)*d.Duration/max(p.Duration, p.Hold, d.Duration)))
}

// Conditions returns the conditions for measuring on network n: the plan's rate, and whether jobs charge an
// order in the ledger.
func (p Plan) Conditions(n results.Network) latency.Conditions {
	c := latency.Conditions{RatePerS: p.Rate, Effect: latency.EffectNone, Network: n}
	if p.Ledger {
		c.Effect = latency.EffectCharge
	}
	return c
}

// Schedule describes one uninterrupted period of load, with new keys. If it has several
// paths, they take turns in slices. A schedule with a single path is called a solo round.
type Schedule struct {
	Paths []workloads.Path
	latency.Conditions
	Duration    time.Duration // measured time of each path
	ExtraWarmup time.Duration // in addition to the plan's
	Round       int           // with the plan's seed, decides the arrivals and the order of slices
	Hot         bool          // jobs go to the hot keys of the plan
	LogDir      string        // "" for no interval logs
}

// warmup returns the duration of the unmeasured load before a schedule. Until the first job has ended, the number in
// flight grows, which would be taken for a backlog.
func (p Plan) warmup(c latency.Conditions) time.Duration { return max(p.Warmup, p.jobTime(c)) }

// load returns the load generator's plan for a schedule.
func (p Plan) load(s Schedule) load.Plan {
	warmup := p.warmup(s.Conditions) + s.ExtraWarmup
	if s.Hot {
		warmup = max(warmup, s.Duration/10) // give the queues for the hot keys time to form
	}
	return load.Plan{
		Rate: s.RatePerS, Arrivals: p.Arrivals, Seed: p.Seed + uint64(s.Round),
		Warmup: warmup, Duration: s.Duration * time.Duration(len(s.Paths)), Slice: p.slice(s.Conditions),
		Workers: p.workers(s.RatePerS), Timeout: p.OpTimeout + p.AcquireTimeout, Hold: p.paying(s.Conditions, s.Paths),
		Stages: job.Stages, Classify: job.Classify, Share: p.Share.toLoad(),
	}
}

const (
	// minSlice is the minimum length of a path's turn.
	minSlice = 50 * time.Millisecond
	// minSliceJobs is the minimum length of a slice, as a multiple of the duration of one job. It ensures that
	// few operations overlap those of the previous path. It is also the minimum number of arrivals in a slice.
	minSliceJobs = 10
)

// hold returns how long a call to the provider takes. A sweep of the locks alone leaves that out if none of them does
// anything meanwhile, so that they can take short turns.
func (p Plan) hold(c latency.Conditions) time.Duration {
	matters := func(path workloads.Path) bool {
		return path.OwnsConnections() || path.Renews() || p.causeOfLoss(path) != ""
	}
	switch {
	case p.sweeps() && c.ReplicaNagle:
		return p.nagleHold()
	case p.sweeps() && c.Effect == latency.EffectNone && !slices.ContainsFunc(p.Paths, matters):
		return 0
	}
	return p.Hold
}

// providerCalls returns the most calls to the provider that a job of any of the paths makes, as a factor for p.Hold.
func (p Plan) providerCalls(paths ...workloads.Path) time.Duration {
	calls := 1
	for _, path := range paths {
		if p.Ledger { // without one, a job has nowhere to store an intent
			calls = max(calls, results.FormOf(path.Label(), false).ProviderCalls())
		}
	}
	return time.Duration(calls)
}

// paying returns the most time that a job of any of the paths waits for the provider.
func (p Plan) paying(c latency.Conditions, paths []workloads.Path) time.Duration {
	if c.Effect == latency.EffectNone {
		return p.hold(c)
	}
	return p.providerCalls(paths...) * p.hold(c)
}

// jobTime returns the most time that a job spends at the provider and in injected RTTs.
func (p Plan) jobTime(c latency.Conditions) time.Duration {
	d := p.paying(c, p.Paths) + c.RTT(results.ReplicaRTT) + p.redisRoundTrips(p.Paths...)*c.RTT(results.ClientRTT)
	if c.Effect == latency.EffectCharge {
		d += p.ledgerRoundTrips() * c.RTT(results.LedgerRTT)
	}
	return d
}

// redisRoundTrips returns the most round trips to Redis that a job of any of the paths makes, as a factor for an RTT.
func (p Plan) redisRoundTrips(paths ...workloads.Path) time.Duration {
	acquire := 1
	for _, path := range paths {
		acquire = max(acquire, path.AcquireRoundTrips(workloads.Settings{Pool: p.Pool}))
	}
	return time.Duration(acquire + 1)
}

// ledgerRoundTrips returns how many round trips to the ledger to allow for one job. A job makes six if it writes a
// marker row, a claim, a fencing token or an intent. Each further commit takes one more.
func (p Plan) ledgerRoundTrips() time.Duration {
	n := 6
	for _, path := range p.Paths {
		n = max(n, 4+path.Commits())
	}
	return time.Duration(n)
}

// slice returns the minimum length of a slice under the conditions.
func (p Plan) slice(c latency.Conditions) time.Duration {
	return max(minSlice, minSliceJobs*p.jobTime(c), time.Duration(minSliceJobs*float64(time.Second)/c.RatePerS))
}

// Spec returns the servers that the plan's paths need.
func (p Plan) Spec() env.Spec {
	// The spec always includes Redis, even if no path locks there, because the ping control needs it.
	spec := env.Spec{
		Ledger: p.Ledger, Delays: p.proxied(), Durability: p.Durability, RelaxedLedger: p.RelaxedLedger,
		NoSnapshots: true, // Redis is nearly empty, so a snapshot would measure only this machine's disk
	}
	for _, path := range p.Paths {
		spec = spec.Merge(path.Needs(p.settings()))
	}
	return spec
}

// settings returns the settings for opening the plan's paths. They do not contain any addresses yet.
func (p Plan) settings() workloads.Settings {
	return workloads.Settings{
		LockSettings: p.LockSettings, Workers: p.workers(p.Rate), Ledger: p.Ledger, Nodes: p.Nodes,
		Instances: p.Instances, Pool: p.Pool,
	}
}

// withControl returns ping, which is always measured, and the plan's paths.
func (p Plan) withControl() []workloads.Path {
	paths := workloads.DefaultControls()
	for _, path := range p.Paths {
		if path.Name != paths[0].Name {
			paths = append(paths, path)
		}
	}
	return paths
}

// measured returns the paths of a round. With hot keys and in a sweep it leaves out ping, which says nothing about
// the time spent waiting for a key, or about a limit.
func (p Plan) measured() []workloads.Path {
	if p.Keys > 0 || p.sweeps() {
		return p.Paths
	}
	return p.withControl()
}

// UnguardedNote returns a note for the user that lists the paths that run without their guard (their check in
// the database) because there is no ledger. It returns "" if there are none.
func (p Plan) UnguardedNote() string {
	var labels []string
	for _, path := range p.Paths {
		if (path.Guarded() || path.StoresIntent()) && !p.Ledger {
			labels = append(labels, path.Label())
		}
	}
	if labels == nil {
		return ""
	}
	return fmt.Sprintf("There is no ledger, so only the locks are measured, without the ledger's guard: %s.",
		strings.Join(labels, ", "))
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

// rateFor returns the total rate of jobs at which each hot key is locked for the given share of the time, if
// each job holds its key for the duration service.
func (p Plan) rateFor(utilization float64, service time.Duration) float64 {
	return utilization * float64(p.Keys) / p.HotShare / service.Seconds()
}

// rateRange estimates the lowest and the highest rate of a plan with hot keys.
func (p Plan) rateRange() (low, high float64) {
	if p.Utilizations == nil {
		return p.Rate, p.Rate
	}
	service := p.providerCalls(p.Paths[:min(len(p.Paths), 1)]...)*p.Hold + time.Millisecond +
		p.ledgerRoundTrips()*slices.Max(append([]time.Duration{0}, p.LedgerRTTs...))
	return p.rateFor(slices.Min(p.Utilizations), service), p.rateFor(slices.Max(p.Utilizations), service)
}

// hotDuration returns the default Duration for a plan with hot keys. They need one long run, because every run
// starts with an empty queue, so that short runs would understate the waiting time.
func (p Plan) hotDuration() time.Duration {
	// The run should have enough jobs for a P99. Its limits are in seconds.
	const jobs, shortest, longest = 600, 12, 120
	rate, _ := p.rateRange()
	return time.Duration(min(max(math.Ceil(jobs/(rate*p.HotShare)), shortest), longest)) * time.Second
}
