// Package env describes a running stack of real servers: a Spec goes in, a
// Stack comes out. Its sub-packages start or find stacks. It knows processes,
// ports, readiness and faults, but not locks or latency.
package env

import (
	"cmp"
	"context"
	"crypto/tls"
	"time"
)

// Spec describes the servers to start. The zero value is a single Redis primary.
type Spec struct {
	NoRedis   bool     // no primary, and so neither replicas nor Sentinels
	Topology  Topology // "" means TopologySentinel
	Replicas  int      // per primary
	Sentinels int      // 0 for none; ignored on a cluster
	Ledger    bool     // a SQL server
	// LedgerService, if not nil, is the PostgreSQL service to run as the ledger instead of
	// MySQL or MariaDB. The ledger is a separate server from those in Services.
	LedgerService *Service
	// LedgerReplica adds an asynchronous replica of a MySQL or MariaDB ledger.
	LedgerReplica bool
	// RedlockNodes is the number of additional standalone Redis servers.
	RedlockNodes int
	Services     Services // lock services other than Redis
	// Durability is what servers must write to disk before they answer.
	Durability Durability
	// RelaxedLedger makes a ledger with default durability sync its commits
	// only once a second, because on some machines a sync stops every CPU for
	// milliseconds.
	RelaxedLedger bool
	// MinSession is the shortest session that the lock services must allow,
	// at least 400 ms. Their ticks and timeouts follow from it. 0 keeps their
	// defaults: etcd raises shorter sessions to 2 s, ZooKeeper to 4 s.
	MinSession time.Duration
	// DownAfter is how long a primary must be silent before a Sentinel
	// considers it down, or the cluster-node-timeout. 0 means 5 s.
	DownAfter time.Duration
	// FailoverTimeout is Sentinel's failover-timeout. When it expires, Sentinel also
	// reconfigures replicas to bypass their proxies (+fix-slave-config), so 0 means 24 h with
	// Delays, 10 min with Network, and 60 s otherwise.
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
)

// ClusterShards is the size of the smallest cluster that can fail over.
const ClusterShards = 3

// Merge returns s with enough servers for both. Of the settings of o, it takes only the
// Topology and DownAfter.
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

// Durability is what a server must write to disk before it answers a write.
type Durability string

// The levels. Without one, every server keeps its defaults: Redis has no
// append-only file; etcd, ZooKeeper and the ledger sync each commit.
const (
	// Relaxed never waits for a disk: Redis without an append-only file, etcd
	// and ZooKeeper without fsync, a ledger that syncs once a second.
	Relaxed Durability = "relaxed"
	// Strict always waits for the disk: Redis syncs an append-only file before
	// each reply; etcd, ZooKeeper and the ledger sync each commit, and the
	// ledger its binary log too if it has one.
	Strict Durability = "strict"
)

// Stack is a running stack. Its addresses are host:port.
type Stack struct {
	Provider string // process, container, external
	// Owned reports whether lockcost started the servers and may reconfigure them.
	Owned  bool
	Redis  Redis
	Ledger string // data source name of the ledger, with its password; "" for none
	// LedgerReplica is nil unless Spec.LedgerReplica was set.
	LedgerReplica *LedgerReplica
	// RedlockNodes share the credentials and TLS settings of Redis.
	RedlockNodes []string
	Services     map[string]Access // by the service's name
	// Durability and MinSession are those of the Spec, for servers that
	// lockcost started.
	Durability Durability
	MinSession time.Duration
	Nodes      []Node
	// Pinned lists the CPUs that the servers really have. It is empty if they
	// are not pinned, or not started by lockcost.
	Pinned []int
	// Faults pauses, kills and restarts nodes. It is nil if the provider
	// cannot.
	Faults Faults
	// Delayer is nil unless Spec.Delays was set and the provider supports it.
	Delayer Delayer
	// Network is nil unless Spec.Network was set.
	Network Network
	// Warnings are sentences about problems of the servers that do not prevent
	// measuring. Show them to the user before a run begins.
	Warnings []string
	// Notes are sentences about how the servers run, for readers of the
	// results.
	Notes []string
	// Close stops the servers that lockcost started and removes their files. It is idempotent.
	Close func() error
}

// NodeAt returns the node with the given real or announced address. If there is none, the
// result is named after the address.
func (s *Stack) NodeAt(addr string) Node {
	for _, n := range s.Nodes {
		if n.Addr == addr || n.Addr == s.Redis.DialAddr(addr) {
			return n
		}
	}
	return Node{Name: addr, Addr: addr}
}

// Redis holds the addresses and credentials of a Redis deployment.
type Redis struct {
	Primary    string
	Replicas   []string
	Sentinels  []string
	MasterName string // as the Sentinels call it
	Username   string
	Password   string
	DB         int
	// TLS is nil for plaintext. Without a ServerName, the dialed host is verified.
	TLS *tls.Config
	// NATMap maps announced addresses to those to dial instead (proxies or NAT).
	NATMap map[string]string
	// SentinelUsername and SentinelPassword are for the Sentinels. Both are ""
	// if the Sentinels need none.
	SentinelUsername string
	SentinelPassword string

	// Unavailable lists the optional commands that an external primary lacks. The other Redis
	// servers are assumed to lack them too.
	Unavailable Unavailable

	// Shards is the layout of a Redis Cluster when the stack started, and nil for other
	// topologies. Primary and Replicas are then those of the first shard.
	Shards []Shard
}

// Node is one server.
type Node struct {
	Name string // primary (primary-1 on a cluster), replica-1, sentinel-1, ledger, redlock-1, etcd-1, zookeeper-1
	Kind Kind
	// Service is the node's lock service; nil for Redis and a MySQL ledger.
	Service *Service `json:"-"`
	Addr    string
	PID     int // 0 unless lockcost started it as a process on this machine
	// Container is the id of the node's container; "" for none.
	Container string
}

// Kind is the kind of server a node is: one of these, or the name of a Service.
type Kind string

const (
	KindRedis    Kind = "redis" // primaries, replicas and Redlock nodes
	KindSentinel Kind = "sentinel"
	KindLedger   Kind = "ledger"
)

// Faults injects faults into nodes, identified by Node.Name. All methods but Restart fail
// if the node is not running.
type Faults interface {
	// Pause stops a node as SIGSTOP does. Its connections stay open, and data
	// sent to it waits in its socket buffers.
	Pause(node string) error
	// Resume resumes a paused node, as SIGCONT does.
	Resume(node string) error
	// Terminate asks a node to shut down, as SIGTERM does, and returns at once.
	Terminate(node string) error
	// Kill sends SIGKILL and waits for the node to exit.
	Kill(node string) error
	// Restart starts a killed node at its old address, with the data on its disk, and waits
	// until it is ready. The result has the new PID; Stack.Nodes keeps the old one. Ensemble
	// members need a quorum to be ready, so restart them concurrently.
	Restart(ctx context.Context, node string) (Node, error)
}

// Provider starts or finds a stack.
type Provider interface {
	// Start returns when the stack is ready: every replica is online, the
	// Sentinels agree, the ledger answers, and the lock services serve. If it
	// fails, it removes everything it started.
	Start(ctx context.Context, spec Spec) (*Stack, error)
}
