package failover

import (
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockcost/env"
	"lockcost/results"
	"lockcost/results/safety"
)

// Catalog lists every scenario.
func Catalog() []Scenario {
	return slices.Concat(
		crashes(), keyLosses(), isolatedHolders(), slowHolders(), lostWork(), ledgerFailovers(),
		onlyOn(env.TopologySentinel, partitions(), plannedFailovers()),
		onlyOn(env.TopologyCluster, clusterScenarios()),
		leaderLosses(), nodeLosses(), majorityLosses(),
	)
}

func onlyOn(topology env.Topology, groups ...[]Scenario) []Scenario {
	all := slices.Concat(groups...)
	for i := range all {
		all[i].Topology = topology
	}
	return all
}

// crashes are the scenarios in which the primary is killed.
func crashes() []Scenario {
	return []Scenario{
		{
			Name: "crash-unreplicated", Class: safety.ClassCrash, Core: true,
			Summary: "replication is black-holed until locks are granted or refused, then the primary is killed",
			Needs:   Needs{Replicas: 1, Network: true},
			Before:  []step{stallReplication(replicas)},
			Fault:   []step{kill(primary)},
			After:   []step{awaitFailover, awaitGrant, awaitAgreement},
		},
		{
			Name: "crash-disconnected", Class: safety.ClassCrash, Core: true,
			Summary: "the replicas are disconnected for at least 2 s, then the primary is killed",
			// Sentinel promotes no replica whose link has been down for ten times down-after.
			Needs:  Needs{Replicas: 1, Network: true, DownAfter: StableDownAfter},
			Before: []step{disconnectReplicas},
			Fault:  []step{kill(primary)},
			After:  []step{awaitFailover, awaitGrant, awaitAgreement},
		},
		{
			Name: steadyName, Timed: true, Class: safety.ClassCrash, Core: true,
			Summary: "the primary is killed under load",
			Needs:   Needs{Replicas: 1},
			Fault:   []step{kill(primary)},
			After:   []step{awaitFailover, awaitGrant, awaitAgreement},
		},
		{
			Name: "crash-site", Class: safety.ClassCrash,
			Summary: "the primary is lost with all data in flight to its replica, at an RTT of 50 ms",
			Needs:   Needs{Replicas: 1, Network: true, Rate: 50},
			Before: []step{
				network(env.RouteState{Delay: 25 * time.Millisecond}, replicas, primary), wait(replicationLag),
			},
			// Reset the connections too. If only the process or its host died, the data in flight
			// would still arrive.
			Fault: []step{network(reset, replicas, primary), kill(primary)},
			After: []step{awaitFailover, awaitAgreement},
		},
		{
			Name: "crash-during-wait", Class: safety.ClassCrash,
			Summary: "the primary is killed while the replica's acknowledgments are delayed",
			Needs:   Needs{Replicas: 1, Network: true, Rate: 50},
			Before:  []step{network(env.RouteState{HoldRequests: true}, replicas, primary), requireUnacknowledged},
			Fault:   []step{kill(primary)},
			After:   []step{awaitFailover, awaitAgreement},
		},
		{
			Name: "wait-residual", Class: safety.ClassDoubleCrash, Core: true,
			Summary: "the primary and the replicas that acknowledged are killed; " +
				"the lagging replica is promoted, and briefly has a replica of its own",
			Needs:  Needs{Replicas: 2, Network: true, DownAfter: StableDownAfter},
			Before: []step{stallReplication(firstReplica), requireMarker(secondReplica, true)},
			Fault:  []step{kill(union(primary, otherReplicas))},
			// Restore a replica, because a path that needs one would otherwise grant no lock at all, which
			// would mask a double grant. The replica is killed again before unpaid orders are retried, so that
			// the result also shows that the path needs a replica.
			After: []step{
				awaitWrite(firstReplica), recordLost, restoreSecondReplica,
				awaitAnnouncement, awaitSecondRequests, awaitAgreement, kill(secondReplica),
			},
		},
		{
			Name: "restart-empty", Class: safety.ClassRestart, Core: true,
			Summary: "the primary restarts before a failover begins; without an append-only file, it comes back empty",
			Needs:   Needs{Replicas: 1, DownAfter: 3 * time.Second, Hold: failoverMargin},
			Fault:   []step{kill(primary), restart(primary)},
			After:   []step{awaitWrite(primary), recordLost, awaitSecondRequests, requireUndetected, awaitAgreement},
		},
	}
}

// partitions are the scenarios with two primaries at once. The first client stays
// with the old one.
func partitions() []Scenario {
	partition := Scenario{
		Name: "partition", Class: safety.ClassIsolation, Core: true,
		Summary: "the primary and the first client are partitioned from all others, then the network heals",
		Needs:   Needs{Replicas: 1, Network: true, ClientProxies: true, Pinned: true},
		Fault: []step{
			network(blackHole, replicas, primary),
			network(blackHole, sentinels, primary),
			network(blackHole, secondClient, primary),
			cutOffSentinels,
		},
		After: []step{outlastPartition, heal, awaitDemotion, awaitAgreement},
	}
	guarded := partition
	guarded.Variant = "min-replicas"
	guarded.Needs.MinReplicas = true
	guarded.Summary += "; with min-replicas-to-write 1"
	guarded.Class, guarded.Core = "", false
	return []Scenario{partition, guarded}
}

// plannedFailovers are the scenarios that an operator causes.
func plannedFailovers() []Scenario {
	plain := Scenario{
		Name: "planned-failover", Timed: true, Class: safety.ClassPlannedFailover, Core: true,
		Summary: "SENTINEL FAILOVER under load",
		Needs:   Needs{Replicas: 1, Hold: 2 * failoverMargin},
		Fault:   []step{sentinelFailover()},
		// Until clients know the new primary, the old one grants locks that
		// the new one does not have.
		After: []step{
			awaitWrite(replicas), recordLost, awaitAnnouncement, recordLostNow,
			awaitAttempts, awaitReleases, awaitAgreement, awaitStragglers,
		},
	}
	coordinated := plain
	coordinated.Variant = "coordinated"
	coordinated.Summary = "SENTINEL FAILOVER COORDINATED under load: the primary hands over (Valkey 9, down-after ≥ 5 s)"
	coordinated.Class, coordinated.Core = "", false
	coordinated.Requires = valkey9
	// The hand-over closes the Sentinels' connections. With a down-after of a second or less, the Sentinels
	// mistake that for a failure, and fail over again without coordination.
	coordinated.Needs.DownAfter = stableNodeTimeout
	coordinated.Fault = []step{sentinelFailover("COORDINATED")}
	return []Scenario{plain, coordinated}
}

func valkey9(e results.Environment) error {
	if slices.ContainsFunc(e.Servers, func(s results.Server) bool {
		major, _, _ := strings.Cut(s.Version, ".")
		n, _ := strconv.Atoi(major)
		return s.Kind == "Valkey" && n >= 9
	}) {
		return nil
	}
	return errors.New("needs Valkey 9 as --redis-server")
}
