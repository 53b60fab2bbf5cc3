package failover

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/usage"
	"lockcost/results/safety"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Plan says which scenarios to run, for which paths, and how often.
type Plan struct {
	workloads.LockSettings // the scenarios assume that WaitReplicas is 1

	Scenarios []Scenario
	Paths     []workloads.Path
	// SkipUnsupported skips the paths that the servers cannot run, instead of failing. Skipped
	// lists the paths and scenarios that were skipped, with reasons.
	SkipUnsupported bool
	Skipped         []string
	Trials          int // per scenario and path
	// Rate is the number of jobs per second of each path in timed scenarios. Both clients request
	// every job. The other scenarios run at untimedRate or less, or at their own rate.
	Rate float64
	// Hold is how long the first client holds a lock; 0 means long enough to outlast a failover.
	// Scenarios other than crash-steady use it only if it is long enough.
	Hold       time.Duration
	Topology   env.Topology
	Replicas   int // per primary; see Scenario.Class for scenarios that need more
	Sentinels  int
	DownAfter  time.Duration // Sentinel's down-after, or cluster-node-timeout
	ReplicaRTT time.Duration // between primary and replica, in crash-steady
	Parallel   int           // how many untimed trials run at once; 0 for 7 per CPU
	Quick      bool          // run two timed trials in parallel, at the cost of precision
	Untimed    bool          // run timed scenarios like the others, and record no latencies
	// Service, if set, describes the traffic and the round-trip times of a user's service, which replace the
	// usual load. Scenarios must then contain only ServiceScenarios.
	Service *safety.Application
}

// untimedRate is the default rate, in jobs per second, of scenarios that do not measure latency (see
// Scenario.Timed). It is high enough for a fault to lose some locks, and low enough to run several trials at
// once on two CPUs.
const untimedRate = 15

// DefaultPlan returns the defaults of `lockcost failover`. The caller must add the paths and the scenarios (see For).
func DefaultPlan() Plan {
	return Plan{
		LockSettings: workloads.DefaultLockSettings(), Trials: 10, Rate: 500,
		Topology: env.TopologySentinel, Replicas: 1, Sentinels: 3, DownAfter: 500 * time.Millisecond,
	}
}

// Bounds of a plan.
const (
	MaxTrials    = 1000
	minDownAfter = 100 * time.Millisecond
	maxDownAfter = time.Minute
	maxHold      = 25 * time.Second // a load must have time for two holds and a failover
	// On an idle machine a failover takes about 300 ms longer than down-after, and Sentinel
	// announces it after its next INFO, up to a second later. The second request therefore
	// comes failoverMargin after down-after, and the first client holds its lock for another
	// holdMargin.
	failoverMargin = 1700 * time.Millisecond
	// parallelMargin is added to the hold time of untimed trials, which are slower because they run in parallel.
	parallelMargin = 300 * time.Millisecond
	holdMargin     = 400 * time.Millisecond
	// reconnectMargin is added to the hold time for lock libraries. Some take seconds to find the new primary,
	// and would look safe only because the holder had finished by then.
	reconnectMargin = 3 * time.Second
	// The bounds of the TTL for locks that belong to a session. Such a lock is only guaranteed for a third of the TTL
	// (see cell.guaranteedTTL), and that third must outlast a fault. ZooKeeper allows no session over 40 s.
	minSessionTTL = 24 * time.Second
	maxSessionTTL = 40 * time.Second
)

// Validate returns an error, in terms of the command's flags, if the plan is invalid.
func (p Plan) Validate() error {
	if err := cmp.Or(
		experiment.ErrorIf(len(p.Scenarios) == 0, "--scenario: name at least one scenario"),
		experiment.CheckPaths(p.Paths),
		experiment.CheckPooled(p.Paths),
		experiment.ErrorIf(p.Trials < 1 || p.Trials > MaxTrials, "--trials %d: must be from 1 to %d", p.Trials, MaxTrials),
		experiment.ErrorIf(!(p.Rate >= 5 && p.Rate <= 5000), "--rate %v: must be from 5 to 5000 jobs per second", p.Rate),
		experiment.ErrorIf(p.Replicas < 1 || p.Replicas > env.MaxReplicas,
			"--replicas %d: must be from 1 to %d", p.Replicas, env.MaxReplicas),
		experiment.CheckWait(p.Paths, p.LockSettings, "--attempt-timeout"),
		experiment.ErrorIf(p.Sentinels < 1 || p.Sentinels > env.MaxSentinels,
			"--nodes sentinel=%d: must be from 1 to %d", p.Sentinels, env.MaxSentinels),
		experiment.ErrorIf(p.Parallel < 0 || p.Parallel > 64,
			"--parallel %d: must be from 1 to 64, or 0 for 7 per CPU", p.Parallel),
	); err != nil {
		return err
	}
	return cmp.Or(p.validateSelection(), p.validateDurations())
}

func (p Plan) validateSelection() error {
	for _, s := range p.Scenarios {
		if !s.runsOn(p.Topology) {
			return fmt.Errorf("--scenario %s requires --topology %s", s.Label(), s.Topology)
		}
	}
	for _, path := range p.Paths {
		switch {
		case path.Control:
			return fmt.Errorf("--paths %s: a control takes no lock", path.Label())
		case p.cluster() && path.Service() != workloads.Redis:
			return fmt.Errorf("--paths %s does not lock on a replicated Redis: run it without --topology cluster", path.Label())
		case !AnyApplies(p.Scenarios, path):
			return fmt.Errorf("--paths %s: none of the scenarios applies to it", path.Label())
		}
	}
	return nil
}

// Uses reports whether any path of the plan takes its locks from this service.
func (p Plan) Uses(s *lock.Service) bool {
	return slices.ContainsFunc(p.Paths, func(path workloads.Path) bool { return path.Service() == s })
}

// HasSteadyCrash reports whether the plan has the scenario crash-steady.
func (p Plan) HasSteadyCrash() bool {
	return slices.ContainsFunc(p.Scenarios, func(s Scenario) bool { return s.Name == steadyName })
}

func (p Plan) validateDurations() error {
	outlasting := p.outlastingHold(p.DownAfter)
	if err := cmp.Or(
		experiment.CheckRange("--down-after", p.DownAfter, minDownAfter, maxDownAfter),
		experiment.CheckRange("--replica-rtt", p.ReplicaRTT, 0, time.Second),
		experiment.CheckRange("--hold", p.Hold, 0, maxHold),
		experiment.ErrorIf(p.Hold != 0 && p.Hold < outlasting && !p.HasSteadyCrash(),
			"--hold: only crash-steady runs with less than %v", outlasting),
	); err != nil {
		return err
	}
	for _, path := range p.Paths {
		if s := path.Service(); s != nil && s.Sessions && (p.TTL < minSessionTTL || p.TTL > maxSessionTTL) {
			return fmt.Errorf("--ttl %v: must be from %v to %v for the sessions of %s, which must outlast every fault",
				p.TTL, minSessionTTL, maxSessionTTL, s.Title)
		}
	}
	return p.validateHolds()
}

// validateHolds checks the hold times that scenarios and paths derive from the flags.
func (p Plan) validateHolds() error {
	var hold time.Duration
	for _, c := range p.cells() {
		if c.scenario.Needs.NoLoad || c.service != nil {
			continue
		}
		hold = max(hold, c.load.Hold)
		if c.load.Hold+max(c.load.Hold, p.outlastingHold(c.downAfter)) > 2*maxHold {
			return fmt.Errorf("--down-after %v: a trial with a hold time of %v would be too long; "+
				"lower it, or run only crash-steady with a short --hold", c.downAfter, c.load.Hold)
		}
	}
	if minTTL := hold + 2*time.Second; hold > 0 && p.TTL < minTTL {
		return fmt.Errorf("--ttl %v: must be at least %v, or locks expire while they are held (%v)", p.TTL, minTTL, hold)
	}
	return nil
}

// outlastingHold is the shortest hold time with which the second request for an
// order comes after the failover.
func (p Plan) outlastingHold(downAfter time.Duration) time.Duration {
	return downAfter + failoverMargin + holdMargin + p.clusterMargin(downAfter)
}

func (p Plan) cluster() bool { return p.Topology == env.TopologyCluster }

func (p Plan) endpoint() bool { return p.Topology == env.TopologyEndpoint && p.Uses(workloads.Redis) }

// clusterMargin is how much longer than Sentinel a cluster may take to recover. Failure
// reports spread by gossip within another node timeout, a lagging replica delays its
// election by a second, and a restarted primary rejects writes for two.
func (p Plan) clusterMargin(nodeTimeout time.Duration) time.Duration {
	if !p.cluster() {
		return 0
	}
	return max(nodeTimeout+time.Second, 2*time.Second)
}

// trialsPerCPU is the default parallelism per CPU. Trials are idle most of the time.
const trialsPerCPU = 7

// parallelism returns how many trials run at once, if the ledger and the limit on open files have room for them.
func (p Plan) parallelism() int { return cmp.Or(p.Parallel, PerCPU(trialsPerCPU)) }

// PerCPU returns the value of Plan.Parallel that runs so many trials on each available CPU. It is at least 1.
func PerCPU(trials float64) int { return max(1, int(trials*usage.AvailableCPUs())) }

// tablesPrefix is the prefix of the ledger's tables. They need no cleanup, since the
// ledger is temporary.
const tablesPrefix = "lockcost_failover_"

// settings returns the settings for opening a path that are common to all trials.
func (p Plan) settings() workloads.Settings {
	return workloads.Settings{LockSettings: p.LockSettings, Ledger: true, Tables: tablesPrefix}
}
