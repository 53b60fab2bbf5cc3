// Package review answers the questions of a capacity review for one service: which remedies can it afford, what
// must it provision, what breaks first, can it lose a lock, what should change, and what harms its customers most?
//
// It measures nothing itself. Run has package failover run the fault trials and package cost measure the
// latencies, each in a directory of its own, and collects their results in an assessment.Review.
package review

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/cost/sweep"
	"lockcost/bench/cost/testbed"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/safety/failover"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/safety"
	"lockcost/results/stats"
	"lockcost/results/units"
	"lockcost/workloads"
)

// Plan describes a review.
type Plan struct {
	safety.Application
	Paths  []workloads.Path // the paths whose labels Designs returns
	Trials int              // how many trials are used to time a planned failover
	Rounds int              // how many rounds measure the cost of the remedies
	Seed   uint64
	Drill  *safety.Drill // results of a drill to show in the review; may be nil

	// These describe the sweep: see sweep.Plan. The first rate is that of the Application.
	Rates                  []float64
	SLOs                   []latency.SLO
	Instances, Pool        int
	ReplicaNagle, OneState bool            // see testbed.Plan
	Sweep                  *latency.Record // a finished sweep to show instead; may be nil
}

// DefaultPlan returns the defaults of `lockcost review`. The caller adds the paths.
func DefaultPlan() Plan {
	p := Plan{Trials: 12, Rounds: 7, SLOs: []latency.SLO{sweep.DefaultSLO}, Application: safety.Application{
		Replicas: 1, WaitReplicas: 1,
		DownAfterNS: int64(5 * time.Second), TTLNS: int64(workloads.DefaultLockSettings().TTL),
		ReplicaRTTNS: int64(time.Millisecond), LedgerRTTNS: int64(time.Millisecond),
		ReplicationLagNS: int64(time.Second), HotShare: 1,
		Traffic: safety.Traffic{
			RatePerS: 1000, HoldNS: int64(40 * time.Millisecond), SlowRatio: 0.001, SlowHoldNS: int64(10 * time.Second),
			DuplicateRatio: 0.02, DuplicateGapNS: int64(20 * time.Millisecond),
			Retries: 3, RetryDelayNS: int64(3 * time.Second),
		},
	}}
	p.Rates = []float64{p.RatePerS}
	return p
}

// Designs returns the labels of up to three paths to test. The first is what the service uses today, with its value
// of the option provider-key. The second keeps that lock and adds the safeguards, which are a check in the database
// and, unless s.DatabaseOnly is set, a payment intent that is stored with the order, or else as it is today. It is left
// out if it equals the first. The third is the optimistic path, which takes no lock, and pays in the same way.
//
// The choice does not depend on the traffic. If the provider has no idempotency keys, no safeguard stops a
// second payment, so only the first path is returned.
func Designs(lock, guard, providerKey string, s safety.Application) []string {
	label := func(lock, guard, key string) string {
		if guard != "none" {
			lock += ":guard=" + guard
		}
		if key != "no" {
			lock += ":provider-key=" + key
		}
		return lock
	}
	if s.NoProviderKeys {
		return []string{label(lock, guard, "no")}
	}
	today, key := label(lock, guard, providerKey), intentStored
	if s.DatabaseOnly {
		key = "no"
	} else if providerKey == intentInJob {
		key = intentInJob
	}
	// These already reject a second record, but an intent cannot be committed within the marker's transaction.
	if guard != results.GuardUnique && (guard != results.GuardMarker || key != "no") {
		guard = results.GuardConditional
	}
	return slices.Compact([]string{today, label(lock, guard, key), label("optimistic", "none", key)})
}

func (p Plan) advisesIntent() bool { return !p.DatabaseOnly && !p.NoProviderKeys }

// The two forms of the payment intent, as paths and as values of provider-key. A review recommends the second.
const intentInJob, intentStored = "intent", "order-intent"

// recommendable returns the labels of the two paths that a review may recommend, with a plain lock and without any.
func (p Plan) recommendable() (locked, unlocked string) {
	if !p.advisesIntent() {
		return "conditional", "optimistic"
	}
	return intentStored, "optimistic:provider-key=" + intentStored
}

// remedies returns the paths whose costs are compared, beginning with a plain lock. They do not use the
// service's lock library, because the latency that a remedy adds does not depend on it.
func (p Plan) remedies() []workloads.Path {
	locked, unlocked := p.recommendable()
	if p.advisesIntent() { // the record has the other form apart
		locked = intentInJob
	}
	return builtIn(append(withoutIntent(workloads.Remedies(0)), "setnx:guard=claim", locked, unlocked)...)
}

// costed returns the paths of assessment.Review.Costs.
func (p Plan) costed() []workloads.Path {
	if p.advisesIntent() {
		return append(p.remedies(), builtIn(intentStored)...)
	}
	return p.remedies()
}

// withoutIntent leaves out the payment intent, which not every service can use: see recommendable.
func withoutIntent(names []string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return results.FormOf(name, false).Intent })
}

func builtIn(labels ...string) (paths []workloads.Path) {
	for _, label := range labels {
		path, err := workloads.Find(label)
		if err != nil {
			panic(err)
		}
		paths = append(paths, path)
	}
	return paths
}

// Beyond these limits, a value is probably a mistake, or a trial would take too long.
const (
	maxTime      = 12 * time.Hour // Stripe may forget an idempotency key after 24 hours
	maxHotHold   = 30 * time.Second
	maxDownAfter = time.Minute
	maxRetries   = 1000
	maxRTT       = 200 * time.Millisecond
)

// Validate returns an error, in terms of the command's flags, if the plan is invalid.
func (p Plan) Validate() error {
	within := func(flag string, ns int64, lower, upper time.Duration) error {
		return experiment.CheckRange("--"+flag, time.Duration(ns), lower, upper)
	}
	count := func(flag string, n float64) error {
		return experiment.ErrorIf(!(n >= 0 && n <= 1e4), "--%s %v: must be from 0 to 10000", flag, n)
	}
	if err := cmp.Or(
		experiment.ErrorIf(!(p.RatePerS >= 0.01 && p.RatePerS <= 1e6), "--rate %v: must be from 0.01 to 1000000", p.RatePerS),
		within("hold", p.HoldNS, 0, maxTime), within("slow-hold", p.SlowHoldNS, 0, maxTime),
		within("duplicate-gap", p.DuplicateGapNS, 0, maxTime), within("retry-delay", p.RetryDelayNS, 0, maxTime),
		within("acquire-timeout", p.AcquireTimeoutNS, 0, maxTime), within("ttl", p.TTLNS, time.Second, 2*maxTime),
		experiment.ErrorIf(time.Duration(p.DownAfterNS) > maxDownAfter, "--down-after %v: each trial of a crash would "+
			"wait that long; enter %v, and add the difference to the outage on the page",
			time.Duration(p.DownAfterNS), maxDownAfter),
		experiment.ErrorIf(p.Replicas == 0, "--replicas 0: a review times failovers, which need a replica. For a single "+
			"Redis, enter 1, leave out WAIT, and take the page's restart of Redis in place of its failovers"),
		within("down-after", p.DownAfterNS, 100*time.Millisecond, maxDownAfter),
		experiment.ErrorIf(p.Retries < 0 || p.Retries > maxRetries,
			"--retries %d: must be from 0 to %d", p.Retries, maxRetries),
		experiment.ErrorIf(p.Retries > 0 && p.RetryDelayNS == 0, "--retry-delay 0: for no retries, set --retries 0"),
		count("crashes-per-year", p.CrashesPerYear), count("planned-failovers-per-year", p.PlannedFailoversPerYear),
		count("kills-per-year", p.KillsPerYear), count("resets-per-year", p.ResetsPerYear),
		count("ledger-failovers-per-year", p.LedgerFailoversPerYear), within("ledger-lag", p.LedgerLagNS, 0, maxTime),
		experiment.ErrorIf(p.LedgerFailoversPerYear > 0 && p.LedgerLagNS == 0,
			"--ledger-failovers-per-year: needs --ledger-lag"),
		count("lost-replies-per-million", p.LostRepliesPerMillion),
		within("replication-lag", p.ReplicationLagNS, 0, maxTime),
		within("client-rtt", p.ClientRTTNS, 0, maxRTT), within("replica-rtt", p.ReplicaRTTNS, 0, maxRTT),
		within("ledger-rtt", p.LedgerRTTNS, 0, maxRTT),
		experiment.ErrorIf(p.SlowRatio > 0 && p.SlowHoldNS <= p.HoldNS,
			"--slow-hold %v: must exceed --hold; for no slow payments, set --slow-payments 0%%", time.Duration(p.SlowHoldNS)),
		experiment.ErrorIf(p.Sweep == nil && len(analysis.SLOsOf(latency.SeriesLock, p.SLOs)) == 0,
			"--slo: a review needs one for the acquire, such as p99=5ms, or a --sweep of your own servers"),
		experiment.ErrorIf(p.WaitReplicas > max(p.Replicas, 1),
			"--wait-replicas %d: needs as many --replicas", p.WaitReplicas),
		p.checkHotKeys(),
	); err != nil {
		return err
	}
	return cmp.Or(p.timing().Validate(), p.allFaults().Validate(), p.cost().Check(), p.capacity().Check(),
		p.ledgerReplica().Check())
}

// checkHotKeys validates the flags for hot keys. It rejects a load under which jobs would arrive at a key
// faster than any lock could serve them.
func (p Plan) checkHotKeys() error {
	if p.Keys <= 0 {
		return experiment.ErrorIf(p.Keys < 0 || p.HotShare != 1, "--keys %d: must be positive for hot keys", p.Keys)
	}
	held := time.Duration(p.HoldNS)
	if p.Paths[0].StoresIntent() { // the job that is measured creates it under the lock
		held *= 2
	}
	limit := 1 / max(held, time.Millisecond).Seconds()
	return cmp.Or(
		experiment.CheckRange("--hold", time.Duration(p.HoldNS), 0, maxHotHold),
		experiment.ErrorIf(p.HotShare == 0, "--hot-share: must be above 0%%"),
		experiment.ErrorIf(p.KeyRate() >= limit, "--keys %d: a key serves one order at a time, so at most %s a second, "+
			"but %s would arrive; check --hot-share", p.Keys, units.Rate(limit), units.Rate(p.KeyRate())),
	)
}

// lockSettings returns the service's settings, with timeouts that suit its network.
func (p Plan) lockSettings() workloads.LockSettings {
	s := workloads.DefaultLockSettings()
	s.TTL, s.AcquireTimeout = time.Duration(p.TTLNS), time.Duration(p.AcquireTimeoutNS)
	s.WaitTimeout = max(s.WaitTimeout, 2*time.Duration(p.ReplicaRTTNS).Truncate(time.Millisecond))
	s.OpTimeout += 10 * time.Duration(max(p.ClientRTTNS, p.ReplicaRTTNS, p.LedgerRTTNS))
	return s
}

func (p Plan) library() bool { return p.Paths[0].Client() != nil }

func (p Plan) topology() env.Topology {
	if p.Endpoint {
		return env.TopologyEndpoint
	}
	return env.TopologySentinel
}

// sentinels returns how many Sentinels to start when no faults are injected. A service that knows only one
// endpoint needs none, because the primary's own address then serves as the endpoint.
func (p Plan) sentinels() int {
	if p.Endpoint {
		return 0
	}
	return failover.DefaultPlan().Sentinels
}

// spec returns the servers to start for a cost measurement, in which no faults are injected.
func (p Plan) spec(plan latencyPlan) env.Spec {
	spec := plan.Spec()
	spec.Replicas, spec.Sentinels, spec.Pin = p.Replicas, p.sentinels(), placement.Current().Pin()
	return spec
}

// run returns the plan for a cost measurement of the paths, with the service's round-trip times and lock
// settings.
func (p Plan) run(paths []workloads.Path, rate float64) cost.Plan {
	c := cost.DefaultPlan()
	c.Paths, c.Rate, c.Seed, c.LockSettings = paths, rate, p.Seed, p.lockSettings()
	c.WaitReplicas = p.WaitReplicas
	c.RelaxedLedger = true // do not sync commits: this machine's disk says nothing about the user's
	c.ClientRTTs = []time.Duration{time.Duration(p.ClientRTTNS)}
	if slices.ContainsFunc(paths, workloads.Path.WaitsForReplicas) { // the other paths do not depend on this RTT
		c.ReplicaRTTs = []time.Duration{time.Duration(p.ReplicaRTTNS)}
		c.ReplicaNagle, c.OneState = p.ReplicaNagle, p.OneState
	}
	c.LedgerRTTs = []time.Duration{time.Duration(p.LedgerRTTNS)}
	return c
}

// cost returns the plan for comparing the latencies of the remedies. Its payments take no time, which
// would hide the differences. The rate is the same for every service, because a higher one would only measure
// queues on this machine, which say nothing about the service.
func (p Plan) cost() cost.Plan {
	const rate = 500
	c := p.run(p.costed(), rate)
	c.AcquireTimeout, c.Rounds = 0, p.Rounds // nobody waits: every order has its own lock
	c.Duration = 600 * time.Millisecond
	return c
}

// ledgerReplica returns the plan for the price of a synchronous replica, in a job with one commit. Only a P50 is
// needed, and a low rate spares this machine's disk.
func (p Plan) ledgerReplica() cost.Plan {
	const rate = 100
	c := p.run(builtIn("conditional"), rate)
	c.LedgerSync, c.LedgerReplicaRTT, c.JobRate = true, time.Duration(p.LedgerReplicaRTTNS), rate
	c.AcquireTimeout, c.Rounds, c.Duration = 0, 3, time.Second
	return c
}

// swept returns the paths whose capacity is measured: the remedies, and the service's own way of sending WAIT. The
// recommended design takes the place of the insert after the payment, which needs what the plain lock does.
func (p Plan) swept() []workloads.Path {
	form := func(name string) results.Form { return results.FormOf(name, p.Pool == workloads.SharedPool) }
	names := slices.DeleteFunc(withoutIntent(workloads.Remedies(p.Pool)), func(name string) bool {
		return form(name).Guard == results.GuardUnique
	})
	own := form(p.Paths[0].Label()).LockAlone()
	if own.Wait != results.NoWait && !slices.ContainsFunc(names, func(name string) bool { return form(name) == own }) {
		options := p.Paths[0].Options()
		maps.DeleteFunc(options, func(name, _ string) bool { return name != "round-trips" && name != "pool" })
		names = slices.Insert(names, 1, results.PathName(p.Paths[0].Name, options))
	}
	recommended, _ := p.recommendable()
	if p.Paths[0].StoresIntent() { // the service keeps this form, which needs more
		recommended = intentInJob
	}
	return builtIn(append(names, recommended)...)
}

// capacity returns the plan for the sweep. Its jobs pay only where that affects WAIT, because the page computes which
// connections are held meanwhile. A very low rate is raised, since it would take minutes to yield its samples.
func (p Plan) capacity() sweep.Plan {
	var rates []float64
	for _, rate := range p.Rates {
		rates = append(rates, max(rate, testbed.LowRate/2))
	}
	c := sweep.NewPlan(p.run(p.swept(), p.RatePerS).Plan, analysis.SLOsOf(latency.SeriesLock, p.SLOs), rates)
	c.Instances, c.Pool = p.Instances, p.Pool
	c.AcquireTimeout, c.Rounds = 0, stats.MinRounds
	for _, slo := range c.SLOs { // a timeout below the SLO would decide in its place
		c.OpTimeout = max(c.OpTimeout, 2*time.Duration(slo.LimitNS))
	}
	c.NagleHold = time.Duration(p.HoldNS)
	c.Duration /= 2 // a review has four more stages
	return c
}

// hotKeys returns the plan for measuring the wait for hot keys with the service's current path. Each key gets
// the same load as one of the service's hot keys. Keys do not affect each other, so the plan uses as many as it
// takes to collect the samples for a P99 quickly.
func (p Plan) hotKeys() cost.Plan {
	const rate, maxKeys = 100, 100_000
	keys := min(max(math.Round(rate/p.KeyRate()), 1), maxKeys)
	c := p.run(p.Paths[:1], max(keys*p.KeyRate(), rate/2))
	c.Keys, c.Hold = int(keys), time.Duration(p.HoldNS)
	c.Rounds, c.Duration = 1, 30*time.Second
	return c
}

// matrix returns the plan for testing each path once against each of the core fault scenarios. These scenarios
// define their own traffic and timing, and do not use the service's.
func (p Plan) matrix(paths []workloads.Path) failover.Plan {
	f := failover.DefaultPlan()
	f.Paths, f.Replicas, f.Trials, f.Untimed = paths, p.Replicas, 1, true
	f.Topology = p.topology()
	if p.Replicas > 1 {
		f.DownAfter = failover.StableDownAfter
	}
	perCPU := 8.0
	if p.library() {
		perCPU = 12 // a trial of a lock library counts as four, and waits for its JVMs much of the time
	}
	f.Parallel = min(failover.PerCPU(perCPU), 64)
	f.Scenarios = slices.DeleteFunc(failover.Core(f.Topology, paths), func(s failover.Scenario) bool {
		return s.Needs.Replicas > p.Replicas
	})
	return f
}

// allFaults returns the matrix of the service's designs. Those with the lock and all safeguards also get a trial with a
// synchronous replica of the ledger, which could not save the others.
func (p Plan) allFaults() failover.Plan {
	f, sync := p.matrix(p.Paths), failover.StrictReplica()
	sync.Only = func(path workloads.Path) bool {
		return path.Service() != nil && path.Guarded() && (path.ConfirmsIntent() || p.DatabaseOnly)
	}
	if slices.ContainsFunc(p.Paths, sync.Only) {
		f.Scenarios = append(f.Scenarios, sync)
	}
	return f
}

// screening returns the plan for testing the remedies against a few short faults, which show whether each stops a
// second payment.
func (p Plan) screening() failover.Plan {
	f := p.matrix(p.costed())
	f.Scenarios = slices.DeleteFunc(f.Scenarios, func(s failover.Scenario) bool {
		return !slices.Contains(assessment.ScreenedFaults, s.Class)
	})
	return f
}

// timing returns the plan for the trials that time a crash and a planned failover. A planned failover needs
// many trials, because the period in which it can lose locks depends on when each client next asks the
// Sentinels. With Redisson, that period ranges from 0.1 s to over 1 s.
func (p Plan) timing() failover.Plan {
	f := failover.DefaultPlan()
	// Three trials for each CPU overload the ledger of a slow machine.
	f.Rate, f.Parallel = 100, min(failover.PerCPU(2), 16)
	if p.library() { // a JVM needs much more CPU time for each request
		f.Rate, f.Parallel = 20, min(failover.PerCPU(2.5), 16)
	}
	p.Traffic = failover.ProbeTraffic(p.Traffic, f.Rate)
	f.Scenarios, f.Paths, f.Service = failover.ServiceScenarios(), p.Paths[:1], &p.Application
	f.Trials, f.Topology, f.Replicas = p.Trials, p.topology(), p.Replicas
	f.LockSettings, f.DownAfter = p.lockSettings(), time.Duration(p.DownAfterNS)
	return f
}

// CheckLock returns an error if the path cannot be used as the service's lock in a review.
func CheckLock(lock workloads.Path) error {
	switch {
	case lock.Control || lock.Service() != workloads.Redis || lock.Synced():
		return fmt.Errorf("%s: a review needs a lock on a replicated Redis, such as setnx or redisson", lock.Label())
	case lock.Guarded() || lock.Options()["guard"]+lock.Options()["provider-key"] != "":
		return fmt.Errorf("%s: name only the lock, and the rest in --guard and --provider-key", lock.Label())
	}
	return nil
}
