package failover

import (
	"slices"
	"time"

	"lockcost/env"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// Lock services that support fault injection.
var (
	ensembles         = observableServices(func(s *lock.Service) bool { return s.MaxNodes > 1 })
	quorumServices    = append([]*lock.Service{workloads.RedlockNodes}, ensembles...)
	singleServers     = observableServices(func(s *lock.Service) bool { return s.MaxNodes == 1 })
	redisServices     = []*lock.Service{workloads.Redis, workloads.RedlockNodes}
	allServices       = slices.Concat(redisServices, observableServices(func(*lock.Service) bool { return true }))
	allServicesOrNone = append([]*lock.Service{nil}, allServices...)
)

// observableServices returns the matching lock services, other than Redis, whose locks can
// be listed.
func observableServices(match func(*lock.Service) bool) []*lock.Service {
	return slices.DeleteFunc(workloads.Services(), func(s *lock.Service) bool { return s.Observe == nil || !match(s) })
}

// Catalog lists every scenario.
func Catalog() []Scenario {
	return slices.Concat(
		crashes(), pausedHolders(), isolatedHolders(), keyLosses(),
		onlyOn(env.TopologySentinel, splitBrains(), replicaLosses(), operatorActions()),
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

// steadyName is the scenario that runs at every down-after, RTT and hold time.
const steadyName = "crash-steady"

// crashes are the scenarios in which the primary is killed.
func crashes() []Scenario {
	unreplicated := Scenario{
		Name: "crash-unreplicated", Class: results.ClassCrash,
		Summary: "replication is black-holed, locks are granted, the primary is killed",
		Needs:   Needs{Replicas: 1, Network: true},
		Before:  []step{stallReplication(replicas)},
		Fault:   []step{kill(primary)},
		After:   []step{awaitFailover, restoreOldPrimary, awaitAgreement},
	}
	two := unreplicated
	two.Variant = "two-replicas"
	two.Core = true
	two.Needs.Replicas = 2
	two.After = []step{awaitFailover, awaitGrant, awaitAgreement}
	return []Scenario{
		unreplicated, two,
		{
			Name: steadyName, Timed: true, Class: results.ClassCrash, Core: true,
			Summary: "the primary is killed under load",
			Needs:   Needs{Replicas: 1},
			Fault:   []step{kill(primary)},
			After:   []step{awaitFailover, awaitGrant, awaitAgreement},
		},
		{
			Name: "crash-site", Class: results.ClassCrash,
			Summary: "the primary is lost with all data in flight to its replica, at an RTT of 50 ms",
			Needs:   Needs{Replicas: 1, Network: true, Rate: 100},
			Before: []step{
				network(env.RouteState{Delay: 25 * time.Millisecond}, replicas, primary), wait(replicationLag),
			},
			// Data in flight would still arrive if only the process or its host died.
			Fault: []step{network(reset, replicas, primary), kill(primary)},
			After: []step{awaitFailover, awaitAgreement},
		},
		{
			Name: "crash-during-wait", Class: results.ClassCrash,
			Summary: "the primary is killed while the replica's acknowledgments are delayed",
			Needs:   Needs{Replicas: 1, Network: true, Rate: 100},
			Before:  []step{network(env.RouteState{HoldRequests: true}, replicas, primary), requireUnacknowledged},
			Fault:   []step{kill(primary)},
			After:   []step{awaitFailover, awaitAgreement},
		},
		{
			Name: "wait-residual", Class: results.ClassDoubleCrash, Core: true,
			Summary: "the primary and the replica that acknowledged are killed; the lagging replica is promoted",
			Needs:   Needs{Replicas: 2, Network: true},
			Before:  []step{stallReplication(firstReplica), requireMarker(secondReplica, true)},
			Fault:   []step{kill(union(primary, secondReplica))},
			// Without a replica no lock is granted at all, which would mask a double grant. An
			// operator would restore the replica too.
			After: []step{
				awaitWrite(firstReplica), recordLost, restoreReplica(replicaTwo),
				awaitAnnouncement, awaitSecondRequests, awaitAgreement,
			},
		},
		{
			Name: "restart-empty", Class: results.ClassRestart, Core: true,
			Summary: "the primary restarts before a failover begins: empty, unless it has an append-only file",
			Needs:   Needs{Replicas: 1, DownAfter: 3 * time.Second, Hold: failoverMargin},
			Fault:   []step{kill(primary), restart(primary)},
			After:   []step{awaitWrite(primary), recordLost, awaitSecondRequests, requireUndetected, awaitAgreement},
		},
		{
			Name: "twice", Topology: env.TopologySentinel, Class: results.ClassDoubleCrash,
			Summary: "the primary is killed, and so is the one promoted in its place",
			Needs:   Needs{Replicas: 2, FailoverTimeout: 3 * time.Second},
			Fault:   []step{kill(primary)},
			After:   []step{awaitFailover, killPromoted, awaitAgreement},
		},
		{
			Name: "no-candidate", Variant: "replicas-down", Class: results.ClassDoubleCrash,
			Summary: "both replicas are killed, and later the primary",
			Needs:   Needs{Replicas: 2},
			Before:  []step{kill(replicas), awaitDownAfter},
			Fault:   []step{kill(primary)},
			After:   []step{recordNoPromotion},
		},
		{
			Name: "no-candidate", Variant: "priority-0", Topology: env.TopologySentinel, Class: results.ClassCrash,
			Summary: "the primary is killed, and its replica has priority 0",
			Needs:   Needs{Replicas: 1},
			Before:  []step{forbidPromotion(replicaOne)},
			Fault:   []step{kill(primary)},
			After:   []step{recordNoPromotion},
		},
	}
}

// splitBrains are the scenarios with two primaries at once. The first client stays
// with the old one.
func splitBrains() []Scenario {
	partition := Scenario{
		Name: "partition", Class: results.ClassPartition, Core: true,
		Summary: "the primary and the first client are partitioned from all others, then the network heals",
		Needs:   Needs{Replicas: 2, Network: true, ClientProxies: true, Pinned: true},
		Fault: []step{
			network(blackHole, replicas, primary),
			network(blackHole, sentinels, primary),
			network(blackHole, secondClient, primary),
		},
		After: []step{awaitFailover, wait(time.Second), heal, awaitDemotion, awaitAgreement},
	}
	guarded := partition
	guarded.Variant = "min-replicas"
	guarded.Needs.MinReplicas = true
	guarded.Core = false
	return []Scenario{
		{
			Name: "zombie-primary", Class: results.ClassPartition,
			Summary: "the primary is paused until a replica is promoted; the first client stays with it",
			Needs:   Needs{Replicas: 2, Pinned: true},
			Fault:   []step{pause(primary)},
			After:   []step{awaitFailover, heal, awaitDemotion, awaitAgreement},
		},
		partition, guarded,
	}
}

// replicaDowntime is how long the replica is down. With min-replicas-to-write, primaries
// took 2.0 to 2.7 s to reject writes after a replica stopped responding.
const replicaDowntime = 3200 * time.Millisecond

// replicaLosses are the scenarios in which the only replica is lost, comes
// back, and is then promoted.
func replicaLosses() []Scenario {
	var all []Scenario
	for _, l := range []struct {
		variant, summary string
		network          bool
		lose, restore    step
	}{
		{"killed", "the replica is killed", false, kill(firstReplica), restart(firstReplica)},
		{"stopped", "the replica is paused", false, pause(firstReplica), heal},
		{
			"black-holed", "the replica's replication is black-holed", true,
			network(blackHole, firstReplica, primary), heal,
		},
	} {
		s := Scenario{
			Name: "replica-loss", Variant: l.variant, Class: results.ClassCrash,
			Summary: l.summary + " and recovers; then the primary is killed",
			Needs:   Needs{Replicas: 1, Network: l.network},
			Fault:   []step{l.lose},
			After: []step{
				wait(replicaDowntime), rejoinReplica(l.restore),
				kill(primary), awaitAnnouncement, runWithoutReplica, awaitAgreement,
			},
		}
		guarded := s
		guarded.Variant = l.variant + "+min-replicas"
		guarded.Needs.MinReplicas = true
		all = append(all, s, guarded)
	}
	return all
}

// operatorActions are the scenarios that an operator causes.
func operatorActions() []Scenario {
	manual := Scenario{
		Name: "manual", Timed: true, Class: results.ClassPlannedFailover,
		Summary: "SENTINEL FAILOVER under load",
		Needs:   Needs{Replicas: 1, Hold: failoverMargin},
		Fault:   []step{sentinelFailover},
		// Until clients know the new primary, the old one grants locks that
		// the new one does not have.
		After: []step{awaitWrite(replicas), recordLost, awaitAnnouncement, recordLostNow, awaitReleases, awaitAgreement},
	}
	// A second replica keeps acknowledging the old primary's writes for a while.
	two := manual
	two.Variant = "two-replicas"
	two.Core = true
	two.Timed = false
	two.After = append(slices.Clone(manual.After), awaitStragglers)
	two.Needs = Needs{Replicas: 2, Hold: 2 * failoverMargin}
	return []Scenario{
		manual, two,
		{
			Name: "replica-rejoin", Timed: true, Class: results.ClassRestart,
			Summary: "one of two replicas restarts and does a full sync of 64 MiB under load",
			Needs:   Needs{Replicas: 2, Dataset: 64 << 20, Hold: time.Second},
			Before:  []step{kill(firstReplica), wait(300 * time.Millisecond)},
			Fault:   []step{restart(firstReplica)},
			After:   []step{awaitFullSync, awaitAgreement},
		},
	}
}
