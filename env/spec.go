package env

import (
	"cmp"
	"errors"
	"fmt"
	"time"
)

// Spec describes the servers to start. The zero value is a single Redis primary.
type Spec struct {
	NoRedis   bool     // no primary, and so neither replicas nor Sentinels
	Topology  Topology // "" means TopologySentinel
	Replicas  int      // per primary
	Sentinels int      // 0 for none; ignored on a cluster
	Ledger    bool     // whether to start a SQL server
	// LedgerService, if not nil, is the PostgreSQL service to run as the ledger instead of
	// MySQL or MariaDB. The ledger is a separate server from those in Services.
	LedgerService *ServerKind
	// LedgerReplica adds an asynchronous replica of the ledger.
	LedgerReplica bool
	// LedgerReplicaRTT is added between the ledger and that replica. Its proxy is calibrated with Redis.
	LedgerReplicaRTT time.Duration
	// RedlockNodes is the number of additional standalone Redis servers.
	RedlockNodes int
	Services     Services // lock services other than Redis
	// Durability is what servers must write to disk before they answer.
	Durability Durability
	// RelaxedLedger makes a ledger with default durability sync its commits
	// only once a second, because on some machines a sync stops every CPU for
	// milliseconds.
	RelaxedLedger bool
	// NoSnapshots keeps Redis from saving an RDB file by itself. Under load it does so once a minute, and syncs the
	// file, which can pause a small VM.
	NoSnapshots bool
	// MinSession is the shortest session timeout that the lock services must allow. Their tick intervals and
	// timeouts are derived from it. 0 keeps their defaults, with which etcd raises shorter sessions to 2 s, and
	// ZooKeeper to 4 s.
	MinSession time.Duration
	// DownAfter is how long a primary must be silent before a Sentinel
	// considers it down, or the cluster-node-timeout. 0 means 5 s.
	DownAfter time.Duration
	// FailoverTimeout is Sentinel's failover-timeout. 0 means 60 s, or 24 h if Delays or Network is set. The long
	// default is needed because, once this time has passed, Sentinel reconfigures replicas to bypass their proxies
	// (+fix-slave-config).
	FailoverTimeout time.Duration
	// Delays enables Stack.Delayer.
	Delays bool
	// Network enables Stack.Network. It cannot be combined with Delays.
	Network bool
	// Pin lists the CPUs for all servers. Empty means unpinned.
	Pin []int
}

// Topology is a way to deploy a replicated Redis.
type Topology string

// The topologies that lockcost can start.
const (
	TopologySentinel Topology = "sentinel" // one primary, monitored by Spec.Sentinels
	TopologyCluster  Topology = "cluster"  // Redis Cluster with ClusterShards primaries
	// TopologyEndpoint has the same servers as TopologySentinel, but its clients know only one
	// address. Fault trials point that address at the current primary, as a managed service does.
	TopologyEndpoint Topology = "endpoint"
)

// ClusterShards is the size of the smallest cluster that can fail over.
const ClusterShards = 3

// Merge returns s with enough servers for both s and o. The only other settings that it takes from o
// are Topology and DownAfter.
func (s Spec) Merge(o Spec) Spec {
	s.NoRedis = s.NoRedis && o.NoRedis
	s.Topology = cmp.Or(s.Topology, o.Topology)
	s.Replicas = max(s.Replicas, o.Replicas)
	s.Sentinels = max(s.Sentinels, o.Sentinels)
	s.Ledger = s.Ledger || o.Ledger
	s.RedlockNodes = max(s.RedlockNodes, o.RedlockNodes)
	s.Services = s.Services.merge(o.Services)
	s.DownAfter = max(s.DownAfter, o.DownAfter)
	return s
}

// Limits that keep a stack within one machine.
const (
	MaxReplicas     = 16
	MaxSentinels    = 15
	MaxRedlockNodes = 9
)

// Check returns an error if no stack can satisfy s. It does not check the topology, the durability, or the numbers
// of replicas and Sentinels. The commands do that, so that their errors can name the flags.
func (s Spec) Check() error {
	if s.RedlockNodes < 0 || s.RedlockNodes > MaxRedlockNodes {
		return fmt.Errorf("cannot start %d Redlock nodes: at most %d", s.RedlockNodes, MaxRedlockNodes)
	}
	for service, n := range s.Services {
		if err := service.CheckCount(n); err != nil {
			return err
		}
	}
	if s.LedgerReplica && !s.Ledger {
		return errors.New("a replica of the ledger needs a ledger")
	}
	if s.LedgerReplicaRTT > 0 && (!s.LedgerReplica || s.NoRedis) {
		return errors.New("an RTT to the ledger's replica needs that replica, and Redis")
	}
	if s.Delays && s.Network {
		return errors.New("added RTTs and network faults are mutually exclusive")
	}
	if s.Network {
		return RequireLinux("injecting network faults")
	}
	return nil
}
