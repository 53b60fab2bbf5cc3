// Package review answers the questions of a capacity review for one service: can it lose a
// lock, how often does that charge a customer twice, what should change, and what does that cost?
//
// It measures nothing itself. Run plans the runs, fault trials and the sweep that the answers
// need, each in a directory of its own, and collects their results in an analysis.Review.
package review

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"lockcost/bench/cost"
	"lockcost/bench/cost/sweep"
	"lockcost/bench/internal/experiment"
	"lockcost/bench/load"
	"lockcost/bench/safety/failover"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/units"
	"lockcost/workloads"
)

// Plan describes a review.
type Plan struct {
	results.Service
	// Candidates are today's path and those to try, the smaller changes first: see Candidates.
	Candidates []workloads.Path
	Trials     int // of each kind of event, with today's path
	Seed       uint64
	Drill      *results.Drill // to show beside the results; may be nil
}

// DefaultPlan has the defaults of `lockcost review`. The caller adds the candidates.
func DefaultPlan() Plan {
	return Plan{Trials: 5, Service: results.Service{
		Replicas: 1, DownAfterNS: int64(5 * time.Second), TTLNS: int64(workloads.DefaultLockSettings().TTL),
		ReplicaRTTNS: int64(time.Millisecond), LedgerRTTNS: int64(time.Millisecond),
		HotShare: 1, CrashesPerYear: 1, PlannedFailoversPerYear: 4,
		Traffic: results.Traffic{
			RatePerS: 1000, HoldNS: int64(40 * time.Millisecond), SlowRatio: 0.001, SlowHoldNS: int64(10 * time.Second),
			DuplicateRatio: 0.02, DuplicateGapNS: int64(20 * time.Millisecond),
			Retries: 3, RetryDelayNS: int64(3 * time.Second),
		},
	}}
}

// Candidates returns the labels of today's path and of the changes that fit it. All keep its lock.
func Candidates(lock, guard string, providerKey, databaseOnly bool) (labels []string) {
	add := func(lock, guard string, key bool) {
		if guard != "none" {
			lock += ":guard=" + guard
		}
		if key {
			lock += ":provider-key=yes"
		}
		if !slices.Contains(labels, lock) {
			labels = append(labels, lock)
		}
	}
	add(lock, guard, providerKey)
	if lock == "setnx" {
		add("setnx-wait", guard, providerKey)
	}
	add(lock, "conditional", providerKey)
	if databaseOnly {
		add(lock, "unique", false)
		return labels
	}
	add(lock, "claim", providerKey)
	if guard != "none" {
		add(lock, guard, true)
	}
	add(lock, "conditional", true)
	return labels
}

// Limits that keep a trial within its orders.
const (
	maxHold      = 30 * time.Second
	maxDownAfter = 30 * time.Second
	maxRetries   = 20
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
	today := p.Candidates[0]
	if err := cmp.Or(
		experiment.ErrorIf(!(p.RatePerS >= 0.01 && p.RatePerS <= 1e6), "--rate %v: must be from 0.01 to 1000000", p.RatePerS),
		within("hold", p.HoldNS, 0, maxHold), within("slow-hold", p.SlowHoldNS, 0, maxHold),
		within("duplicate-gap", p.DuplicateGapNS, 0, maxHold), within("retry-delay", p.RetryDelayNS, 0, maxHold),
		within("acquire-timeout", p.AcquireTimeoutNS, 0, maxHold), within("ttl", p.TTLNS, time.Second, time.Hour),
		within("down-after", p.DownAfterNS, 100*time.Millisecond, maxDownAfter),
		experiment.ErrorIf(p.Retries < 0 || p.Retries > maxRetries,
			"--retries %d: must be from 0 to %d", p.Retries, maxRetries),
		experiment.ErrorIf(p.Retries > 0 && p.RetryDelayNS == 0, "--retry-delay 0: for no retries, set --retries 0"),
		count("crashes-per-year", p.CrashesPerYear), count("planned-failovers-per-year", p.PlannedFailoversPerYear),
		within("client-rtt", p.ClientRTTNS, 0, maxRTT), within("replica-rtt", p.ReplicaRTTNS, 0, maxRTT),
		within("ledger-rtt", p.LedgerRTTNS, 0, maxRTT),
		experiment.ErrorIf(p.SlowRatio > 0 && p.SlowHoldNS <= p.HoldNS,
			"--slow-hold %v: must exceed --hold; for no slow payments, set --slow-payments 0%%", time.Duration(p.SlowHoldNS)),
		p.checkTTL(), p.checkHotKeys(),
	); err != nil {
		return err
	}
	return cmp.Or(p.traffic(today, p.Trials).Validate(), p.matrix(p.Candidates).Validate(), p.cost(cost.LowRate).Check())
}

// checkHotKeys refuses keys that no lock could serve.
func (p Plan) checkHotKeys() error {
	if p.Keys <= 0 {
		return experiment.ErrorIf(p.Keys < 0 || p.HotShare != 1, "--keys %d: must be positive for hot keys", p.Keys)
	}
	limit := 1 / max(time.Duration(p.HoldNS), time.Millisecond).Seconds()
	return cmp.Or(
		experiment.ErrorIf(p.HotShare == 0, "--hot-share: must be above 0%%"),
		experiment.ErrorIf(p.KeyRate() >= limit, "--keys %d: a key serves one order at a time, so at most %s a second, "+
			"but %s would arrive; check --hot-share", p.Keys, units.Rate(limit), units.Rate(p.KeyRate())),
	)
}

// ErrShortTTL means that a service's payments outlast a lock that is not renewed. It would charge
// customers twice all the time, which the trials would blame on their failover.
var ErrShortTTL = errors.New("the lock is lost without any failover; raise the TTL first")

// checkTTL returns an ErrShortTTL, or nil. For a lock client it can tell only after observe.
func (p Plan) checkTTL() error {
	today, given := p.Candidates[0], time.Duration(p.TTLNS)
	name, ttl := "--ttl", today.Lease(given)
	if ttl != given {
		name = "the client sets a TTL of"
	}
	return experiment.ErrorIf(!today.Unobserved() && !today.Renews() && ttl > 0 && p.LongestHold() >= ttl,
		"%s %v: a payment of %v outlasts it, so %w", name, ttl, p.LongestHold(), ErrShortTTL)
}

// lockSettings returns the service's settings, with timeouts that suit its network.
func (p Plan) lockSettings() workloads.LockSettings {
	s := workloads.DefaultLockSettings()
	s.TTL, s.AcquireTimeout = time.Duration(p.TTLNS), time.Duration(p.AcquireTimeoutNS)
	s.WaitTimeout = max(s.WaitTimeout, 2*time.Duration(p.ReplicaRTTNS).Truncate(time.Millisecond))
	s.OpTimeout += 10 * time.Duration(max(p.ClientRTTNS, p.ReplicaRTTNS, p.LedgerRTTNS))
	return s
}

func (p Plan) library() bool { return p.Candidates[0].Client() != nil }

// spec returns the servers of the runs without faults. The ledger syncs its commits.
func (p Plan) spec(plan cost.Plan) env.Spec {
	spec := plan.Spec()
	spec.Replicas, spec.Sentinels, spec.Pin = p.Replicas, failover.DefaultPlan().Sentinels, placement.Current().Pin()
	return spec
}

// costRate returns the rate that is planned for the runs without faults. A slow service is measured
// at a higher one, so that it has a P99 within minutes. No machine that runs all servers and the
// driver has headroom above the upper limit.
func (p Plan) costRate() float64 { return min(max(p.RatePerS, cost.LowRate), 16_000) }

func (p Plan) cost(rate float64) cost.Plan {
	c := cost.DefaultPlan()
	c.Paths, c.Rate, c.OneRate, c.Seed = p.Candidates, rate, true, p.Seed
	c.LockSettings, c.Hold = p.lockSettings(), time.Duration(p.HoldNS)
	c.AcquireTimeout = min(c.AcquireTimeout, c.OpTimeout/10) // nobody waits: every order has its own lock
	c.Warmup, c.Rounds = max(c.Warmup, c.Hold), 7
	c.Duration = c.DefaultDuration() * 5 / 4 // a round has a P99 even if a driver stall excludes some samples
	c.ClientRTTs = []time.Duration{time.Duration(p.ClientRTTNS)}
	if slices.ContainsFunc(p.Candidates, workloads.Path.Replicated) { // the others do not depend on it
		c.ReplicaRTTs = []time.Duration{time.Duration(p.ReplicaRTTNS)}
	}
	c.LedgerRTTs = []time.Duration{time.Duration(p.LedgerRTTNS)}
	return c
}

// hotKeys plans a run of today's path in which each key has the load of one of the service's. Keys
// do not affect each other, so it has as many as yield a P99 quickly.
func (p Plan) hotKeys() cost.Plan {
	const rate, maxKeys = 100, 100_000
	keys := min(max(math.Round(rate/p.KeyRate()), 1), maxKeys)
	p.Candidates = p.Candidates[:1]
	c := p.cost(max(keys*p.KeyRate(), rate/2))
	c.Keys, c.Arrivals, c.AcquireTimeout = int(keys), load.Poisson, time.Duration(p.AcquireTimeoutNS)
	c.Rounds, c.Duration = 1, 30*time.Second
	return c
}

// headroom plans a short search for the rate at which a path's job P99 exceeds the payment by
// slack.
func (p Plan) headroom(path workloads.Path) sweep.Plan {
	const slack, start = 100 * time.Millisecond, 2 * cost.LowRate
	s := sweep.DefaultPlan()
	s.Plan, s.StartRate, s.MinRate, s.Step, s.Repeat = p.cost(start), start, cost.LowRate, 2*time.Second, 1
	s.Paths, s.OpTimeout = []workloads.Path{path}, s.OpTimeout+s.Hold
	s.SLOs = []results.SLO{{Span: results.SpanJob, Percentile: results.P99, LimitNS: int64(s.Hold + slack)}}
	return s
}

// matrix plans the scripted faults. They bring their own traffic and timing.
func (p Plan) matrix(paths []workloads.Path) failover.Plan {
	f := failover.DefaultPlan()
	f.Paths, f.Replicas, f.Trials, f.Untimed, f.Seed = paths, p.Replicas, 1, true, p.Seed
	if p.Replicas > 1 {
		f.DownAfter = failover.StableDownAfter
	}
	f.Parallel = min(8*placement.Current().CPUs(), 64) // two trials of a library for each CPU
	f.Scenarios = slices.DeleteFunc(failover.Core(f.Topology, paths), func(s failover.Scenario) bool {
		return s.Needs.Replicas > p.Replicas
	})
	return f
}

// screening plans two short faults that most candidates fail, which spares them the others.
func (p Plan) screening() failover.Plan {
	f := p.matrix(p.Candidates[1:])
	f.Scenarios = slices.DeleteFunc(f.Scenarios, func(s failover.Scenario) bool {
		return s.Class != results.ClassReplyLost && s.Class != results.ClassEviction
	})
	return f
}

// traffic plans the trials with the service's own traffic. Their rate does not depend on the
// service's: it is as high as leaves the machine idle enough to keep the timing.
func (p Plan) traffic(path workloads.Path, trials int) failover.Plan {
	f := failover.DefaultPlan()
	f.Scenarios, f.Paths, f.Service = failover.ServiceScenarios(), []workloads.Path{path}, &p.Service
	f.Trials, f.Replicas, f.Seed = trials, p.Replicas, p.Seed
	f.LockSettings, f.DownAfter = p.lockSettings(), time.Duration(p.DownAfterNS)
	cpus := placement.Current().CPUs()
	f.Rate, f.Parallel = 120, 2*cpus
	maxInFlight := 1000.0
	if p.library() { // each job in progress has a thread, and a JVM that starts takes a CPU
		f.Rate, f.Parallel, maxInFlight = 50, cpus, 200
	}
	if path.Guard().HoldsTransaction { // or a connection
		maxInFlight = 40
	}
	f.Rate = max(5, min(f.Rate, maxInFlight/p.meanTrialHold().Seconds()))
	f.Parallel = min(f.Parallel, 16)
	return f
}

// meanTrialHold is the mean payment in a trial, in which a tenth of the orders is slow.
func (p Plan) meanTrialHold() time.Duration {
	switch p.SlowRatio {
	case 0:
		return time.Duration(p.HoldNS)
	case 1:
		return time.Duration(p.SlowHoldNS)
	}
	return time.Duration(9*p.HoldNS+p.SlowHoldNS) / 10
}

// CheckLock returns why a path cannot be the lock of a review.
func CheckLock(lock workloads.Path) error {
	switch {
	case lock.Control || lock.Service() != workloads.Redis || lock.Synced():
		return fmt.Errorf("%s: a review needs a lock on a replicated Redis, such as setnx or redisson", lock.Label())
	case lock.Guarded() || lock.Options()["guard"]+lock.Options()["provider-key"] != "":
		return fmt.Errorf("%s: name only the lock, and the rest in --guard and --provider-key", lock.Label())
	}
	return nil
}
