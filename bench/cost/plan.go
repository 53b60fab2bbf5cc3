// Package cost measures what the paths cost. Within a round the paths take turns in
// short slices on one open-loop schedule from bench/load.
//
// Start reading at Run. Each of these parts uses only those below it:
//
//   - Run (run.go) makes a record, or resumes one.
//   - planEntries (rates.go) chooses the rates, and Rounds (rounds.go) measures the rounds.
//   - A Testbed (testbed.go) holds the prepared servers. Its Measure runs one Schedule, with
//     measurement.go. It calibrates the driver with pacing.go, and warms up with warmup.go.
//   - servers (servers.go) opens paths on a stack, with pools.go and services.go.
//   - A Plan (plan.go, check.go, network.go, shard.go, convert.go) says what to measure.
//   - The internal packages know nothing of plans. Package job times one job, dataset has its keys
//     and orders, monitor watches the servers, and intervallog writes the logs.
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
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Range of the number of workers if the plan does not set it.
const (
	minWorkers = 64
	maxWorkers = 4096
)

// Plan describes what to measure. Rates are per second.
type Plan struct {
	workloads.LockSettings

	Paths []workloads.Path // without ping, which is always measured as well
	Rate  float64
	// JobRate, if not 0, is the rate of the job. Otherwise that is Rate, halved as often as the
	// ledger requires. The acquire is then measured apart, at Rate and without the ledger.
	JobRate float64
	// OneRate measures the acquire at the job's rate instead, and makes the rounds longer if that is
	// lowered, so that each keeps a P99.
	OneRate  bool
	Duration time.Duration // measured time of each path in a round
	Slice    time.Duration // minimum length of a path's turn
	Warmup   time.Duration // before each schedule
	Rounds   int           // on each network
	Arrivals load.Arrivals
	Workers  int    // maximum operations in flight; 0 derives it from the rate
	Seed     uint64 // for the order of the paths and for Poisson arrivals
	Hold     time.Duration
	// Keys is the number of hot keys, each the lock of an account, and HotShare the share of the
	// jobs that pay from one of these, 0 to 1. Every other job has a key of its own.
	Keys     int
	HotShare float64
	// Utilizations, if set, replace Rate by the rates at which the first path keeps each hot key
	// busy for these shares of the time.
	Utilizations []float64
	// The RTTs to add. The i-th values form the i-th network; a single value applies to
	// all networks.
	ReplicaRTTs, LedgerRTTs, ClientRTTs []time.Duration

	Ledger bool // whether there is a ledger; without one, paths only acquire and release
	// Durability is passed to the servers: see env.Spec.
	Durability env.Durability
	// RelaxedLedger is passed to the servers: see env.Spec.
	RelaxedLedger bool
	// LedgerSync repeats the first network with a ledger that syncs each commit, at a rate that leaves
	// the disk headroom.
	LedgerSync bool
	// Nodes is how many servers to start for each lock service, by its name.
	// Services that are missing here have their default number.
	Nodes map[string]int
	// SkipUnsupported skips paths that the servers cannot run, and lists them in the record.
	// At least one path must remain.
	SkipUnsupported bool
	Skipped         []string // paths that the caller has already skipped, each with the reason
	Shard           Shard    // this driver's part, if several drivers share the load
}

// DefaultPlan has the defaults of `lockcost run`, without paths.
func DefaultPlan() Plan {
	return Plan{
		Rate: 1000, Rounds: 20, HotShare: 1,
		Duration: 500 * time.Millisecond, Slice: 50 * time.Millisecond, Warmup: 150 * time.Millisecond,
		Arrivals: load.Constant, LockSettings: workloads.DefaultLockSettings(), Ledger: true,
	}
}

// workers defaults to twice what is needed if every operation takes until its timeout,
// so that the workers never limit the system.
func (p Plan) workers(rate float64) int {
	timeout := max(p.OpTimeout, p.WaitTimeout) + p.AcquireTimeout
	need := 2 * rate / float64(max(p.Shard.Count, 1)) * (timeout + p.Hold).Seconds()
	return cmp.Or(p.Workers, int(min(max(math.Ceil(need), minWorkers), maxWorkers)))
}

// LowRate is a number of jobs per second that is too little load to cause a queue on any machine that
// can run the servers, and enough for a P99 within seconds.
const LowRate = 200

// roundSamples is enough for a P99.
const roundSamples = 500

// DefaultDuration is long enough for each round to have a P99 of its own, from 200
// arrivals a second. Several drivers pause between runs, so theirs are longer.
func (p Plan) DefaultDuration() time.Duration {
	const maxDuration = roundSamples * time.Second / LowRate
	if p.Keys > 0 {
		return p.hotDuration()
	}
	if p.Shard.Count > 0 || !(p.Rate > LowRate) {
		return maxDuration
	}
	return max(DefaultPlan().Duration, time.Duration(roundSamples/p.Rate*float64(time.Second)).Round(time.Millisecond))
}

// DefaultRounds gives each path about as much time as the default plan. With nine rounds
// or more, a single stall does not widen a confidence interval.
func (p Plan) DefaultRounds() int {
	if p.Keys > 0 {
		return 1
	}
	d := DefaultPlan()
	return max(9, int(time.Duration(d.Rounds)*d.Duration/max(p.Duration, p.Hold, d.Duration)))
}

// Conditions returns the plan's rate and effect on a network.
func (p Plan) Conditions(n results.Network) results.Conditions {
	c := results.Conditions{RatePerS: p.Rate, Effect: results.EffectNone, Network: n}
	if p.Ledger {
		c.Effect = results.EffectCharge
	}
	return c
}

// Schedule is one unbroken stream of arrivals, on new keys and new connections. Several
// paths take turns in slices; a single path has a solo run.
type Schedule struct {
	Paths []workloads.Path
	results.Conditions
	Duration time.Duration // measured time of each path
	Round    int           // with the plan's seed, decides the arrivals and the order of slices
	Hot      bool          // jobs go to the hot keys of the plan
	LogDir   string        // "" for no interval logs
}

// load returns the load generator's plan for a schedule.
func (p Plan) load(s Schedule) load.Plan {
	warmup := p.Warmup
	if s.Hot {
		warmup = max(warmup, s.Duration/10) // for the queues to form
	}
	return load.Plan{
		Rate: s.RatePerS, Arrivals: p.Arrivals, Seed: p.Seed + uint64(s.Round),
		Warmup: warmup, Duration: s.Duration * time.Duration(len(s.Paths)), Slice: p.slice(s.Conditions),
		Workers: p.workers(s.RatePerS), Timeout: p.OpTimeout + p.AcquireTimeout, Hold: p.Hold,
		Stages: job.Stages, Classify: job.Classify, Shard: p.Shard.toLoad(),
	}
}

const (
	// minSliceJobs is how many times as long as one job a slice must be, so that few
	// operations overlap those of the previous path. It is also the minimum number of
	// arrivals in a slice.
	minSliceJobs = 10
	// maxLedgerRoundTrips is that of a job with a marker row or a token from the ledger.
	maxLedgerRoundTrips = 6
)

// slice returns the minimum length of a slice under the conditions.
func (p Plan) slice(c results.Conditions) time.Duration {
	job := p.Hold + c.RTT(results.ReplicaRTT) + 2*c.RTT(results.ClientRTT)
	if c.Effect == results.EffectCharge {
		job += maxLedgerRoundTrips * c.RTT(results.LedgerRTT)
	}
	return max(p.Slice, minSliceJobs*job, time.Duration(minSliceJobs*float64(time.Second)/c.RatePerS))
}

// Spec returns the servers that the plan's paths need.
func (p Plan) Spec() env.Spec {
	// with a Redis, because ping always runs
	spec := env.Spec{Ledger: p.Ledger, Delays: p.proxied(), Durability: p.Durability, RelaxedLedger: p.RelaxedLedger}
	for _, path := range p.Paths {
		spec = spec.Merge(path.Needs(p.settings()))
	}
	return spec
}

// settings returns what the paths are opened with, without addresses.
func (p Plan) settings() workloads.Settings {
	return workloads.Settings{
		LockSettings: p.LockSettings, Workers: p.workers(p.Rate), Ledger: p.Ledger, Nodes: p.Nodes,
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

// measured returns the paths of a round. A PING is no control for the wait for a hot key.
func (p Plan) measured() []workloads.Path {
	if p.Keys > 0 {
		return p.Paths
	}
	return p.withControl()
}

// UnguardedNote lists the paths that run without their guard because there is no ledger.
// It is empty if there are none.
func (p Plan) UnguardedNote() string {
	var labels []string
	for _, path := range p.Paths {
		if path.Guarded() && !p.Ledger {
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

// callsProvider reports whether the jobs pay at a provider, instead of only waiting for Hold.
// An idempotency key needs a call to be measured, and then all paths make one.
func (p Plan) callsProvider() bool {
	return p.Ledger && slices.ContainsFunc(p.Paths, workloads.Path.SendsProviderKey)
}

// rateFor returns the rate at which each hot key has this utilization, if a job holds it for service.
func (p Plan) rateFor(utilization float64, service time.Duration) float64 {
	return utilization * float64(p.Keys) / p.HotShare / service.Seconds()
}

// rateRange estimates the lowest and the highest rate of a plan with hot keys.
func (p Plan) rateRange() (low, high float64) {
	if p.Utilizations == nil {
		return p.Rate, p.Rate
	}
	service := p.Hold + time.Millisecond + maxLedgerRoundTrips*slices.Max(append([]time.Duration{0}, p.LedgerRTTs...))
	return p.rateFor(slices.Min(p.Utilizations), service), p.rateFor(slices.Max(p.Utilizations), service)
}

// hotDuration is the default Duration with hot keys. A queue needs one long run: each starts with
// no waiter, so short ones would flatter the lock.
func (p Plan) hotDuration() time.Duration {
	const jobs, shortest, longest = 600, 12, 120 // enough for a P99; seconds
	rate, _ := p.rateRange()
	return time.Duration(min(max(math.Ceil(jobs/(rate*p.HotShare)), shortest), longest)) * time.Second
}
