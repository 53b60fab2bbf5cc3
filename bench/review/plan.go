// Package review answers the questions of a capacity review for one service: which remedies can it afford, what
// must it provision, what breaks first, can it lose a lock, what should change, and what harms its customers most?
//
// It measures nothing itself. Run has package failover run the fault trials and package cost measure the
// latencies, each in a directory of its own, and collects their results in an assessment.Review.
package review

import (
	"cmp"
	"time"

	"lockcost/bench/cost/sweep"
	"lockcost/bench/internal/experiment"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/safety"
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
