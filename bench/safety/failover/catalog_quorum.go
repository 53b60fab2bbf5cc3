package failover

import (
	"time"

	"lockcost/results/safety"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// The rates, in jobs per second, of timed trials that kill the leader of an ensemble or a Redlock node. They
// are low because all servers and their disks share a machine with lockcost, Redlock waits for its slowest
// node, and a JVM needs to warm up.
const (
	leaderRate = 50
	nodeRate   = 100
)

// leaderLosses are the scenarios in which the leader of an ensemble, such as etcd, is lost. Their hold times
// allow for etcd's followers, which wait one to two seconds before they start an election.
func leaderLosses() []Scenario {
	return []Scenario{
		{
			Name: "leader-killed", Timed: true, Class: safety.ClassCrash, Core: true,
			Summary: "the leader is killed under load",
			For:     ensembles,
			Needs:   Needs{Hold: 3500 * time.Millisecond, Rate: leaderRate},
			Fault:   []step{kill(leader)},
			After:   []step{awaitElection, awaitService},
		},
		{
			Name: "leader-stopped", Class: safety.ClassPlannedFailover, Core: true,
			Summary: "the leader is shut down with SIGTERM under load, as in a rolling restart",
			For:     ensembles,
			Needs:   Needs{Hold: 3500 * time.Millisecond},
			Fault:   []step{terminate(leader)},
			After:   []step{awaitElection, awaitService},
		},
		{
			Name: "leader-isolated", Class: safety.ClassIsolation, Core: true,
			Summary: "the leader and the first client are partitioned from all others, then the network heals",
			For:     ensembles,
			Needs:   Needs{Hold: 6 * time.Second, Network: true, ClientProxies: true, FastElection: true},
			Fault:   []step{network(reset, firstClient, followers), network(reset, secondClient, leader), isolateLeader},
			After:   []step{awaitElection, awaitService, requireSplit, rejoin(heal)},
		},
	}
}

// nodeLosses are the scenarios that lose one of five Redlock nodes, or the only server of
// another lock service.
func nodeLosses() []Scenario {
	redlock := []*lock.Service{workloads.RedlockNodes}
	return []Scenario{
		{
			Name: "server-restarted", Class: safety.ClassRestart, Core: true,
			Summary: "the only server is killed and restarted immediately",
			For:     singleServers,
			Needs:   Needs{Hold: 4 * time.Second},
			Fault:   []step{kill(members), restart(members)},
			After:   []step{awaitService, awaitHealthy},
		},
		{
			Name: "node-killed", Timed: true, Class: safety.ClassCrash, Core: true,
			Summary: "one of the servers is killed under load",
			For:     redlock,
			Needs:   Needs{Hold: 2 * time.Second, Rate: nodeRate},
			Fault:   []step{kill(lostNode)},
			After:   []step{awaitService},
		},
		{
			Name: "node-isolated", Class: safety.ClassIsolation, Core: true,
			Summary: "one of the servers and the first client are partitioned from all others, then the network heals",
			For:     redlock,
			Needs:   Needs{Hold: 3 * time.Second, Network: true, ClientProxies: true},
			Fault:   []step{network(reset, firstClient, otherNodes), network(reset, secondClient, lostNode)},
			After:   []step{awaitService, heal, awaitHealthy},
		},
		{
			Name: "node-empty", Class: safety.ClassRestart, Core: true,
			Summary: "the first client reaches only three of five nodes, and one of them restarts empty",
			For:     redlock,
			Needs:   Needs{Hold: 3 * time.Second, Network: true, ClientProxies: true},
			// Reset the connections instead of silently dropping their data, which would delay every attempt
			// until its timeout.
			Before: []step{network(reset, firstClient, unreachableNodes), awaitReleases, awaitBareMajority},
			Fault:  []step{kill(lostNode), restart(lostNode), requireEmptyNode},
			After:  []step{awaitService, awaitHealthy},
		},
	}
}

// quorumLossHold is the hold time in scenarios that lose the quorum. It outlasts the
// recovery, which takes seconds if two JVMs start on a busy machine.
const quorumLossHold = 12 * time.Second

// majorityLosses are the scenarios in which the servers lose their majority.
func majorityLosses() []Scenario {
	return []Scenario{
		{
			Name: "no-majority", Class: safety.ClassDoubleCrash, Core: true,
			Summary: "a majority of the servers is killed, and restarted a while later; Redis comes back empty",
			For:     quorumServices,
			Needs:   Needs{Hold: quorumLossHold},
			Fault:   []step{kill(majority)},
			After:   []step{wait(noQuorumTime), rejoin(restart(majority)), awaitService},
		},
		{
			Name: "ensemble-restarted", Class: safety.ClassRestart, Core: true,
			Summary: "all members are killed, and restarted at once from their disks",
			For:     ensembles,
			Needs:   Needs{Hold: quorumLossHold},
			Fault:   []step{kill(members)},
			After:   []step{rejoin(restart(members)), awaitService},
		},
	}
}
