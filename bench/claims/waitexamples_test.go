package claims

import (
	"time"

	"lockcost/results"
)

// timeExamples covers the claims about latencies and rates.
func timeExamples() map[string][]example {
	costs := func(p50 ...float64) (c waitCosts) {
		for i, ns := range ms(p50...) {
			c = append(c, waitCostAt{ReplicaRTTNS: int64(i) * int64(time.Millisecond), Rounds: 2, P50NS: ns, P99NS: 2 * ns})
		}
		return c
	}
	few := costs(1, 2, 5)
	few[2].Rounds = 1
	wait := func(runs int, p50, p99 float64) waitTimes {
		return waitTimes{Runs: runs, Count: 2000, P50NS: ms(p50)[0], P90NS: ms(p50)[0], P99NS: ms(p99)[0], MaxNS: ms(9)[0]}
	}
	windows := func(p99 ...float64) (m replicationWindows) {
		for _, ns := range ms(p99...) {
			m.Windows = append(m.Windows, window{RatePerS: 1000, Count: 3000, P50NS: ns / 2, P99NS: ns, MaxNS: 2 * ns})
		}
		m.Crashes = []crash{{conclusive(4), 0, 0}}
		return m
	}
	paths := func(runs int, p99s ...float64) (all list[acquireLatency]) {
		for i, ns := range ms(p99s...) {
			all = append(all, acquireLatency{Path: string(rune('a' + i)), Runs: runs, TotalRuns: 5, P50NS: ns / 3, P99NS: ns})
		}
		return all
	}
	bounded := paths(3, 1, 2)
	bounded[1].AtLeast = true
	unknown := paths(3, 1)
	unknown[0].AtLeast = true
	return map[string][]example{
		"wait-cost": {
			{"at every RTT", costs(1, 2, 5), results.Holds},
			{"a little less at one", costs(0.999, 2, 5), results.HoldsWithLimit},
			{"a little more at one", costs(1, 2, 5.001), results.HoldsWithLimit},
			{"nowhere", costs(0.1, 0.2, 10), results.DoesNotHold},
			{"too few RTTs", few, results.NotRun},
			{"none", waitCosts{}, results.NotRun},
		},
		"wait-latency": {
			{"at P99", wait(2, 0.2, 0.999), results.Holds},
			{"at P50", wait(2, 0.999, 1), results.HoldsWithLimit},
			{"not at P50", wait(2, 1, 2), results.DoesNotHold},
			{"one run", wait(1, 0.1, 0.2), results.NotRun},
			{"no run", waitTimes{}, results.NotRun},
		},
		"replication-window": {
			{"all of them", windows(25, 50, 100), results.Holds},
			{"one is shorter", windows(24.9, 50, 100), results.HoldsWithLimit},
			{"one is longer", windows(25, 50, 101), results.HoldsWithLimit},
			{"all are shorter", windows(0.1, 5, 24.9), results.DoesNotHold},
			{"all are longer", windows(101, 200, 300), results.DoesNotHold},
			{"too few samples", windows(50, 50, 0), results.NotRun},
		},
		"wait-shared-connection": {
			{"the same", sharedRates{750, 1000, results.BottleneckLockCPU, results.BottleneckLockCPU}, results.Holds},
			{"a little less", sharedRates{749, 1000, results.BottleneckLockCPU, results.BottleneckLockCPU},
				results.HoldsWithLimit},
			{"half", sharedRates{500, 1000, results.BottleneckLockCPU, results.BottleneckLockCPU}, results.HoldsWithLimit},
			{"less than half", sharedRates{499, 1000, results.BottleneckLockCPU, results.BottleneckLockCPU},
				results.DoesNotHold},
			{"half of what a pool takes at least", sharedRates{500, 1000, results.BottleneckLockCPU, results.BottleneckDriver},
				results.Undecided},
			{"as much as a pool takes at least", sharedRates{1000, 1000, results.BottleneckLockCPU, ""}, results.NotRun},
			{"less than half of it", sharedRates{499, 1000, results.BottleneckLockCPU, results.BottleneckDriver},
				results.DoesNotHold},
			{"no rate", sharedRates{0, 1000, results.BottleneckLockCPU, results.BottleneckLockCPU}, results.DoesNotHold},
			{"the driver's limit", sharedRates{499, 1000, results.BottleneckDriver, results.BottleneckLockCPU},
				results.Undecided},
			{"none on a pool", sharedRates{100, 0, results.BottleneckLockCPU, results.BottleneckLockCPU}, results.NotRun},
		},
		"zookeeper-cost": {
			{"both", serviceCost{latencyRatio{Rounds: 2, Ratio: 2}, latencyRatio{Rounds: 2, Ratio: 5}}, results.Holds},
			{"P50 alone", serviceCost{latencyRatio{Rounds: 2, Ratio: 2}, latencyRatio{Rounds: 2, Ratio: 5.01}},
				results.HoldsWithLimit},
			{"P99 alone", serviceCost{latencyRatio{Rounds: 2, Ratio: 1.99}, latencyRatio{Rounds: 2, Ratio: 5}},
				results.HoldsWithLimit},
			{"neither", serviceCost{latencyRatio{Rounds: 2, Ratio: 12}, latencyRatio{Rounds: 2, Ratio: 9}}, results.DoesNotHold},
			{"one round", serviceCost{latencyRatio{Rounds: 2, Ratio: 3}, latencyRatio{Rounds: 1, Ratio: 3}}, results.NotRun},
			{"no round", serviceCost{}, results.NotRun},
		},
		"p99-at-1000": {
			{"each", paths(2, 1, 5), results.Holds},
			{"one not", paths(2, 1, 5.001), results.HoldsWithLimit},
			{"one is a lower bound", bounded, results.HoldsWithLimit},
			{"nothing but a lower bound", unknown, results.NotRun},
			{"none", paths(2, 6, 7), results.DoesNotHold},
			{"one run", paths(1, 1, 2), results.NotRun},
			{"nothing", list[acquireLatency]{}, results.NotRun},
		},
	}
}

// waitExamples covers the claims about the result of WAIT.
func waitExamples() map[string][]example {
	short := func(before, during, errors int) shortWaits {
		return shortWaits{Before: waits{Attempts: 20, Short: before},
			During: waits{Attempts: 20, Short: during, Errors: errors}, Written: 20}
	}
	elsewhere := func(alive ...int64) (all otherWaits) {
		for _, returned := range alive {
			all = append(all,
				otherWait{Server: "Redis 7.0.15", Alive: true, Connection: freshConnection, Returned: returned},
				otherWait{Server: "Redis 7.0.15", Connection: freshConnection, Returned: 1})
		}
		return append(all, otherWait{Server: "Redis 7.0.15", Alive: true, Connection: sameConnection, Returned: 1})
	}
	return map[string][]example{
		"wait-short": {
			{"each", short(0, 20, 0), results.Holds},
			{"all but one", short(0, 19, 0), results.HoldsWithLimit},
			{"one error", short(0, 19, 1), results.HoldsWithLimit},
			{"none", short(0, 0, 0), results.DoesNotHold},
			{"short before too", short(20, 20, 0), results.NotRun},
		},
		"wait-cluster": {
			{"none confirmed", clusterWaits{Attempts: 60, Healthy: 60}, results.Holds},
			{"only as two calls", clusterWaits{Attempts: 60, Healthy: 60, Sequential: 1}, results.HoldsWithLimit},
			{"in a pipeline", clusterWaits{Attempts: 60, Healthy: 60, Pipelined: 1}, results.DoesNotHold},
			{"not paused", clusterWaits{Attempts: 60, Healthy: 60, Pipelined: 60, MasterForKey: 60}, results.NotRun},
			{"never replicated", clusterWaits{Attempts: 60}, results.NotRun},
		},
		"wait-other-connection": {
			{"each 0", elsewhere(0, 0), results.Holds},
			{"one 0", elsewhere(0, 1), results.HoldsWithLimit},
			{"none", elsewhere(1, 1), results.DoesNotHold},
			{"nothing asked", elsewhere(), results.NotRun},
		},
		"bare-delete": {
			{"none deleted", rollbacks{rollback{20, 0, 0, 0}, rollback{20, 0, 0, 0}}, results.Holds},
			{"one deleted", rollbacks{rollback{20, 1, 1, 0}, rollback{20, 0, 0, 0}}, results.DoesNotHold},
			{"by either", rollbacks{rollback{20, 20, 20, 0}, rollback{20, 1, 1, 0}}, results.DoesNotHold},
			{"rounds enough", rollbacks{rollback{5, 0, 0, 15}, rollback{20, 0, 0, 0}}, results.Holds},
			{"too few rounds", rollbacks{rollback{4, 4, 4, 16}, rollback{20, 0, 0, 0}}, results.NotRun},
		},
	}
}
