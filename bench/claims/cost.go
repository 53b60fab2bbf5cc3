package claims

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockcost/bench"
	"lockcost/bench/capacity"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/results/units"
)

var waitCost = Claim{
	ID:        "wait-cost",
	Statement: "WAIT costs one to a few milliseconds per acquire.",
	Method:    "Compare setnx and setnx-wait in interleaved rounds at 500 acquires/s, at replica RTTs of 0 to 10 ms.",
	Needs:     []Need{OneReplica, Sentinels, Quiet},
	Estimate:  105 * time.Second,
	experiment: newExperiment(withRun(lockOnlyPlan(500, results.MinRounds, 0, 500*time.Microsecond, time.Millisecond,
		2*time.Millisecond, 5*time.Millisecond, 10*time.Millisecond), "setnx,setnx-wait", readWaitCosts), judgeWaitCost),
}

// waitCosts is the latency that WAIT adds to an acquire, by replica RTT.
type waitCosts []waitCostAt

type waitCostAt struct {
	ReplicaRTTNS int64 `json:"replica_rtt_ns"`
	Rounds       int   `json:"rounds"`
	P50NS        int64 `json:"p50_ns"` // median over rounds of the difference from setnx
	P99NS        int64 `json:"p99_ns"`
}

func readWaitCosts(measured []results.Path) (costs waitCosts) {
	for _, p := range slices.DeleteFunc(measured, results.Path.IsBaseline) {
		cost := p.Cost[results.SpanAcquire]
		costs = append(costs, waitCostAt{p.ReplicaRTTNS, cost[results.P50].Rounds, cost[results.P50].DiffNS,
			cost[results.P99].DiffNS})
	}
	return costs
}

// lockOnlyPlan is a plan for runs that only acquire and release.
func lockOnlyPlan(rate float64, rounds int, replicaRTTs ...time.Duration) bench.Plan {
	plan := bench.DefaultPlan()
	plan.Rate, plan.Rounds, plan.Ledger = rate, rounds, false
	plan.Duration = plan.DefaultDuration()
	if replicaRTTs != nil {
		plan.ReplicaRTTs = replicaRTTs
	}
	return plan
}

func (c waitCosts) String() string {
	var parts []string
	for _, at := range c.usable() {
		parts = append(parts, fmt.Sprintf("%s %s (P99 %s)",
			units.Duration(at.P50NS), atRTT(at.ReplicaRTTNS), units.Duration(at.P99NS)))
	}
	if parts == nil {
		return "No valid rounds."
	}
	return "WAIT adds to the acquire's P50: " + strings.Join(parts, ", ") + "."
}

// usable returns the RTTs with at least two rounds in which both paths are valid.
func (c waitCosts) usable() waitCosts {
	return slices.DeleteFunc(slices.Clone(c), func(at waitCostAt) bool { return at.Rounds < 2 })
}

// judgeWaitCost accepts 1 to 5 ms at P50 as "one to a few milliseconds".
func judgeWaitCost(c waitCosts) Judgment {
	const low, high, minRTTs = time.Millisecond, 5 * time.Millisecond, 3
	usable := c.usable()
	if len(usable) < minRTTs {
		return notRun("only %d of %d RTTs have two valid rounds, need %d", len(usable), len(c), minRTTs)
	}
	inside, worst := 0, time.Duration(0)
	for _, at := range usable {
		if d := time.Duration(at.P50NS); d >= low && d <= high {
			inside++
		}
		worst = max(worst, time.Duration(at.P50NS-at.ReplicaRTTNS).Abs())
	}
	switch inside {
	case len(usable):
		return holds("it costs %s to %s at every RTT", duration(low), duration(high))
	case 0:
		return fails("it costs %s to %s at none of the RTTs", duration(low), duration(high))
	}
	return limited("it costs %s to %s at %d of %d RTTs: the cost equals the replica RTT, within %s",
		duration(low), duration(high), inside, len(usable), duration(worst))
}

var waitLatency = Claim{
	ID:         "wait-latency",
	Statement:  "`WAIT 1 100` alone takes less than a millisecond with a local replica.",
	Method:     "Send SET and WAIT in separate round trips on loopback at 500/s, and time only the WAIT.",
	Needs:      []Need{OneReplica, Sentinels, Quiet},
	Estimate:   36 * time.Second,
	experiment: newExperiment(withRun(lockOnlyPlan(500, 10), "setnx-wait:round-trips=2", readWaitTimes), judgeWaitLatency),
}

// waitTimes has the percentiles of a WAIT, over all runs.
type waitTimes struct {
	Runs  int   `json:"runs"` // valid runs
	Count int64 `json:"count"`
	P50NS int64 `json:"p50_ns"`
	P90NS int64 `json:"p90_ns"`
	P99NS int64 `json:"p99_ns"`
	MaxNS int64 `json:"max_ns"`
}

func readWaitTimes(measured []results.Path) (m waitTimes) {
	percentiles := measured[0].Summary[results.SpanWait]
	m.Runs = len(measured[0].Usable())
	m.P50NS, m.P90NS, m.P99NS = percentiles[results.P50].ValueNS, percentiles[results.P90].ValueNS,
		percentiles[results.P99].ValueNS
	for _, run := range measured[0].Usable() {
		m.Count += run.Spans[results.SpanWait].Count
		m.MaxNS = max(m.MaxNS, run.Spans[results.SpanWait].MaxNS)
	}
	return m
}

func (m waitTimes) String() string {
	if m.Runs == 0 {
		return "No valid rounds."
	}
	return fmt.Sprintf("P50 %s, P90 %s, P99 %s, max %s, of %d WAITs in %d runs.", units.Duration(m.P50NS),
		units.Duration(m.P90NS), units.Duration(m.P99NS), units.Duration(m.MaxNS), m.Count, m.Runs)
}

// judgeWaitLatency applies the limit to P99, which a busy client hits constantly.
func judgeWaitLatency(m waitTimes) Judgment {
	const limit, minRuns = time.Millisecond, 2
	switch {
	case m.Runs < minRuns:
		return notRun("only %d valid runs, need %d", m.Runs, minRuns)
	case m.P99NS < int64(limit):
		return holds("also at P99")
	case m.P50NS < int64(limit):
		return limited("at the median, and not at P99")
	}
	return fails("the median exceeds 1 ms")
}

var waitSharedConnection = Claim{
	ID:        "wait-shared-connection",
	Statement: "One shared connection is the right way to pair the lock and its WAIT.",
	Method: "Search for the highest rate with an acquire P99 below 20 ms and no queueing for connections, " +
		"with one shared connection and with a pool, at a replica RTT of 1 ms.",
	Needs:    []Need{OneReplica, Sentinels, Quiet},
	Estimate: 55 * time.Second,
	experiment: newExperiment(
		withPaths(lockOnlyPlan(500, 1, time.Millisecond), "setnx-wait:pool=1,setnx-wait", searchShared), judgeShared),
}

// sharedRates are the highest rates that meet the SLO, per second.
type sharedRates struct {
	Shared           float64            `json:"shared_per_s"`
	Pooled           float64            `json:"pooled_per_s"`
	SharedBottleneck results.Bottleneck `json:"shared_bottleneck"`
	PooledBottleneck results.Bottleneck `json:"pooled_bottleneck"` // if empty or the driver, Pooled is a lower bound
}

func searchShared(ctx context.Context, r *runner, runs bench.Plan, stack *env.Stack) (m sharedRates, err error) {
	slo, err := results.ParseSLO("p99=20ms")
	plan := capacity.DefaultPlan()
	plan.Plan = runs
	plan.SLOs = []results.SLO{slo}
	plan.StartRate, plan.MaxRate = 500, 4000
	plan.Repeat = 1
	if err := cmp.Or(err, plan.Check()); err != nil {
		return m, err
	}
	record, err := withEvidenceDir(r, store.Sweeps, func(c *results.Capacity) int { return len(c.Points) },
		func(dir *store.Dir[results.Capacity]) (*results.Capacity, error) {
			return capacity.Sweep(ctx, plan, stack, dir, nil, r.forwardProgress)
		})
	if err != nil {
		return m, err
	}
	for _, a := range record.Limits {
		rate := 0.0
		if a.LowPerS != nil {
			rate = *a.LowPerS
		}
		if a.Options["pool"] == "1" {
			m.Shared, m.SharedBottleneck = rate, a.Bottleneck
		} else {
			m.Pooled, m.PooledBottleneck = rate, a.Bottleneck
		}
	}
	return m, nil
}

func (m sharedRates) String() string {
	return fmt.Sprintf("Highest rate with an acquire P99 below 20 ms and no queue for a connection: "+
		"%s on one shared connection (bottleneck: %s), %s on a pool (bottleneck: %s).",
		rateOrNone(m.Shared), cmp.Or(m.SharedBottleneck, "not reached"), rateOrNone(m.Pooled),
		cmp.Or(m.PooledBottleneck, "not reached"))
}

func rateOrNone(perS float64) string {
	if perS == 0 {
		return "none"
	}
	return units.Rate(perS) + "/s"
}

// judgeShared accepts the shared connection if it reaches at least 75 % of the
// pool's rate, which is one step of the search. It rejects it below
// half of that rate. If the pool's real limit is unknown, it can only be
// higher, so the rejection still stands. Other ratios are undecided if the
// driver's limit came first.
func judgeShared(m sharedRates) Judgment {
	const same, half = 0.75, 0.5
	const driver = results.BottleneckDriver
	found := m.PooledBottleneck != "" && m.PooledBottleneck != driver
	switch {
	case m.Shared < half*m.Pooled && m.SharedBottleneck != driver:
		return fails("it sustained %.0f %% of the pool's rate: WAIT blocks its connection, causing head-of-line blocking",
			100*m.Shared/m.Pooled)
	case m.SharedBottleneck == driver || m.PooledBottleneck == driver:
		return undecided("the driver saturated first, at %s with one connection and %s with a pool",
			rateOrNone(m.Shared), rateOrNone(m.Pooled))
	case m.Pooled == 0:
		return notRun("the pool met the SLO at no rate")
	case !found:
		return notRun("the pool's limit was not reached at %s/s", units.Rate(m.Pooled))
	case m.Shared >= same*m.Pooled:
		return holds("it sustains the same rate as a pool")
	}
	return limited("it sustains %.0f %% of the pool's rate", 100*m.Shared/m.Pooled)
}

var zookeeperCost = Claim{
	ID:        "zookeeper-cost",
	Statement: "A ZooKeeper lock costs 2 to 5 times a Redis lock.",
	Method: "Compare setnx and a three-node ZooKeeper in interleaved rounds at 200 acquires/s. " +
		"Keys are reused, so parent znodes already exist. ZooKeeper fsyncs its log; Redis does not.",
	Needs:      []Need{OneReplica, Sentinels, ZooKeeper, Quiet, DedicatedCPUs},
	Estimate:   90 * time.Second,
	experiment: newExperiment(withRun(zookeeperPlan(), "setnx,zookeeper", readServiceCost), judgeZooKeeperCost),
}

// serviceCost compares what an acquire costs on two services.
type serviceCost struct {
	P50 latencyRatio `json:"p50"`
	P99 latencyRatio `json:"p99"`
}

type latencyRatio struct {
	Rounds      int     `json:"rounds"` // in which both paths are valid
	RedisNS     int64   `json:"setnx_ns"`
	ZooKeeperNS int64   `json:"zookeeper_ns"`
	Ratio       float64 `json:"ratio"` // median over rounds
}

func zookeeperPlan() bench.Plan {
	plan := lockOnlyPlan(200, 4)
	plan.Keys = 50 // each is drawn about four times a second
	return plan
}

func readServiceCost(measured []results.Path) serviceCost {
	redis := measured[0].Summary[results.SpanAcquire]
	other := measured[1].Summary[results.SpanAcquire]
	at := func(percentile results.Percentile) latencyRatio {
		cost := measured[1].Cost[results.SpanAcquire][percentile]
		return latencyRatio{cost.Rounds, redis[percentile].ValueNS, other[percentile].ValueNS, cost.Ratio}
	}
	return serviceCost{at(results.P50), at(results.P99)}
}

func (m serviceCost) String() string {
	if m.rounds() == 0 {
		return "No valid rounds."
	}
	return fmt.Sprintf("Acquire P50 %s against setnx's %s, ×%.1f (%d rounds); P99 %s against %s, ×%.1f (%d rounds).",
		units.Duration(m.P50.ZooKeeperNS), units.Duration(m.P50.RedisNS), m.P50.Ratio, m.P50.Rounds,
		units.Duration(m.P99.ZooKeeperNS), units.Duration(m.P99.RedisNS), m.P99.Ratio, m.P99.Rounds)
}

// rounds returns the number of rounds that are valid at both percentiles.
func (m serviceCost) rounds() int { return min(m.P50.Rounds, m.P99.Rounds) }

// judgeZooKeeperCost requires both P50 and P99 within the stated range. If only
// one of them is, that is a limit.
func judgeZooKeeperCost(m serviceCost) Judgment {
	const low, high, minRounds = 2.0, 5.0, 2
	inside := func(r latencyRatio) bool { return r.Ratio >= low && r.Ratio <= high }
	switch {
	case m.rounds() < minRounds:
		return notRun("only %d rounds are valid for both paths, need %d", m.rounds(), minRounds)
	case inside(m.P50) && inside(m.P99):
		return holds("at P50 and at P99")
	case inside(m.P50):
		return limited("at P50, and not at P99, which is ×%.1f", m.P99.Ratio)
	case inside(m.P99):
		return limited("at P99, and not at P50, which is ×%.1f", m.P50.Ratio)
	}
	return fails("×%.1f at P50: a quorum write to disk against a write to one server's memory", m.P50.Ratio)
}

var p99At1000 = Claim{
	ID:        "p99-at-1000",
	Statement: "At 1000 acquisitions a second each of the four strategies acquires within 5 ms at P99.",
	Method: "Run the whole job with setnx, setnx-wait, fencing and idempotent in interleaved rounds at 1000/s, " +
		"on loopback and with an RTT of 1 ms to replica and ledger.",
	Needs:    []Need{OneReplica, Sentinels, Ledger, Quiet},
	Estimate: 85 * time.Second,
	experiment: newExperiment(
		withRun(planAt1000(), "setnx,setnx-wait,fencing,idempotent", readAcquireLatencies), judgeAt1000),
}

// acquireLatency has the P99 of a path's acquire.
type acquireLatency struct {
	Path      string `json:"path"`
	Runs      int    `json:"runs"` // valid runs
	TotalRuns int    `json:"of_runs"`
	P50NS     int64  `json:"p50_ns"`   // of all operations
	P99NS     int64  `json:"p99_ns"`   // of all operations
	AtLeast   bool   `json:"at_least"` // P99NS is a lower bound: the slowest operations timed out
}

func planAt1000() bench.Plan {
	plan := lockOnlyPlan(1000, 10, 0, time.Millisecond)
	plan.Ledger, plan.RelaxedLedger = true, true
	plan.LedgerRTTs = plan.ReplicaRTTs
	return plan
}

func readAcquireLatencies(measured []results.Path) (all list[acquireLatency]) {
	for _, p := range measured {
		if p.RatePerS < planAt1000().Rate {
			continue
		}
		percentiles := p.Summary[results.SpanAcquire]
		all = append(all, acquireLatency{
			Path: p.Label(), Runs: len(p.Usable()), TotalRuns: len(p.Runs), P50NS: percentiles[results.P50].ValueNS,
			P99NS: percentiles[results.P99].ValueNS, AtLeast: percentiles[results.P99].LowerBound,
		})
	}
	return all
}

func (p acquireLatency) String() string {
	if p.Runs == 0 {
		return fmt.Sprintf("%s: none of %d runs is valid", p.Path, p.TotalRuns)
	}
	bound := ""
	if p.AtLeast {
		bound = "at least "
	}
	return fmt.Sprintf("%s: P50 %s, P99 %s%s (%d of %d runs)",
		p.Path, units.Duration(p.P50NS), bound, units.Duration(p.P99NS), p.Runs, p.TotalRuns)
}

// judgeAt1000 requires two valid runs per path, because one run may miss the machine's
// stalls.
func judgeAt1000(all list[acquireLatency]) Judgment {
	const limit, minRuns = 5 * time.Millisecond, 2
	within := 0
	var few, beyond, unknown []string
	for _, p := range all {
		switch {
		case p.Runs < minRuns:
			few = append(few, p.Path)
		case time.Duration(p.P99NS) > limit:
			beyond = append(beyond, p.Path)
		case p.AtLeast:
			unknown = append(unknown, p.Path)
		default:
			within++
		}
	}
	switch {
	case len(all) == 0:
		return notRun("nothing was measured")
	case few != nil:
		return notRun("fewer than %d valid runs of %s", minRuns, strings.Join(few, ", "))
	case within == len(all):
		return holds("all paths do")
	case len(beyond) == len(all):
		return fails("no path does")
	case len(unknown) == len(all):
		return notRun("every path saturated in some run, so its P99 is only a lower bound")
	case beyond == nil:
		return limited("unknown for %s: saturated in some run, so the P99 is only a lower bound", strings.Join(unknown, ", "))
	}
	return limited("except for %s", strings.Join(append(beyond, unknown...), ", "))
}
