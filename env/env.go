// Package env describes a stack, which is a set of running servers. A Backend turns a Spec into a
// Stack; the subpackages have backends that start servers or connect to existing ones. The package
// deals with processes, ports, readiness and faults, but not with locks or latency.
package env

import (
	"context"
	"net"
	"os"
	"slices"
)

// Stack is a running stack. Its addresses are host:port.
type Stack struct {
	Backend string // process, container, external
	// Owned reports whether lockcost started the servers and may reconfigure them.
	Owned  bool
	Redis  Redis
	Ledger string // data source name of the ledger, with its password; "" for none
	// LedgerReplica is nil unless Spec.LedgerReplica was set.
	LedgerReplica *LedgerReplica
	// RedlockNodes share the credentials and TLS settings of Redis.
	RedlockNodes []string
	Services     map[string]Access // by the service's name
	// Durability is that of the Spec, for servers that lockcost started.
	Durability Durability
	Nodes      []Node
	// Pinned lists the CPUs to which the servers are pinned. It is empty if they are not pinned, or
	// were not started by lockcost.
	Pinned []int
	// Faults pauses, kills and restarts nodes. It is nil if the backend
	// cannot.
	Faults Faults
	// Delayer is nil unless Spec.Delays was set and the backend supports it.
	Delayer Delayer
	// Network is nil unless Spec.Network was set.
	Network Network
	// Budgets has the connections that lockcost may open to each kind of server that has a limit.
	Budgets map[Kind]Budget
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

// Node is one server.
type Node struct {
	Name string // primary (primary-1 on a cluster), replica-1, sentinel-1, ledger, redlock-1, etcd-1, zookeeper-1
	Kind Kind
	// Service is the node's lock service; nil for Redis and a MySQL ledger.
	Service *ServerKind `json:"-"`
	Addr    string
	PID     int // 0 unless lockcost started it as a process on this machine
	// Container is the id of the node's container; "" for none.
	Container string
}

// Kind is the kind of server a node is: one of these, or the name of a ServerKind.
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
	// Kill sends SIGKILL and waits for the node to exit. A ledger first gets its ServerKind.QuitSignal, if it has one.
	Kill(node string) error
	// Restart starts a killed node at its old address, with the data on its disk, and waits
	// until it is ready. The result has the new PID; Stack.Nodes keeps the old one. Ensemble
	// members need a quorum to be ready, so restart them concurrently.
	Restart(ctx context.Context, node string) (Node, error)
}

// Backend starts or finds a stack.
type Backend interface {
	// Start returns when the stack is ready: every replica is online, the Sentinels agree, the ledger
	// answers, and the lock services accept requests. If it fails, it removes everything it started.
	Start(ctx context.Context, spec Spec) (*Stack, error)
}

// WithLedger returns a backend that starts every stack with this Spec.LedgerService.
func WithLedger(b Backend, service *ServerKind) Backend { return ledgerBackend{b, service} }

type ledgerBackend struct {
	backend Backend
	service *ServerKind
}

func (b ledgerBackend) Start(ctx context.Context, spec Spec) (*Stack, error) {
	spec.LedgerService = b.service
	return b.backend.Start(ctx, spec)
}

// SharesDriverCPUs reports whether a server may use the driver's CPUs: it runs on this
// machine and is not pinned.
func (s *Stack) SharesDriverCPUs() bool {
	return len(s.Pinned) == 0 && slices.ContainsFunc(s.Nodes, func(n Node) bool { return isLocal(n.Addr) })
}

// isLocal reports whether an address belongs to this machine, or to one of its containers.
func isLocal(addr string) bool {
	if IsSocket(addr) {
		return true
	}
	host, _, _ := net.SplitHostPort(addr)
	ips, _ := net.LookupIP(host)
	interfaces, _ := net.Interfaces()
	for _, i := range interfaces {
		_, err := os.Stat("/sys/class/net/" + i.Name + "/bridge")
		bridge := err == nil // such as docker0
		addrs, _ := i.Addrs()
		for _, a := range addrs {
			n, ok := a.(*net.IPNet)
			if ok && (slices.ContainsFunc(ips, n.IP.Equal) || bridge && slices.ContainsFunc(ips, n.Contains)) {
				return true
			}
		}
	}
	return slices.ContainsFunc(ips, net.IP.IsLoopback)
}
