package topology

import (
	"context"
	"fmt"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

const (
	// SettleTimeout is how long running servers may take to answer or agree.
	SettleTimeout = 5 * time.Second
	// RecoveryTimeout is how long servers may take to start or rejoin. ZooKeeper
	// needs seconds.
	RecoveryTimeout = 20 * time.Second
)

// Locks is the set of orders that have a lock.
type Locks map[int64]bool

// Missing returns the orders that have no lock.
func (l Locks) Missing(orders []int64) (missing []int64) {
	for _, order := range orders {
		if !l[order] {
			missing = append(missing, order)
		}
	}
	return missing
}

// Servers finds the nodes of a stack by name, and has an administrative
// connection to each Redis. It is not safe for concurrent use.
type Servers struct {
	stack  *env.Stack
	path   workloads.Path
	prefix string
	admins map[string]*redis.Client
}

// NewServers returns the Servers of a running stack. path is the path under test, and prefix is the prefix of
// its lock keys.
func NewServers(stack *env.Stack, path workloads.Path, prefix string) *Servers {
	return &Servers{stack: stack, path: path, prefix: prefix, admins: map[string]*redis.Client{}}
}

// Of returns the names of the nodes of a lock service, without Sentinels. On a cluster these are the nodes of
// the first shard (see ClusterSlot).
func (s *Servers) Of(service *lock.Service) []string {
	switch service {
	case workloads.Redis:
		return append([]string{s.Primary()}, s.Replicas()...)
	case workloads.RedlockNodes:
		return s.Names(s.stack.RedlockNodes...)
	}
	return s.Names(s.stack.Services[service.Name].Addrs...)
}

// Primary returns the name of the node that was the Redis primary at the start.
func (s *Servers) Primary() string { return s.nodeAt(s.stack.Redis.Primary) }

// Replicas returns the names of the nodes that were the replicas of Primary at the start.
func (s *Servers) Replicas() []string { return s.Names(s.stack.Redis.Replicas...) }

// Names returns the names of the nodes at the given real or announced addresses.
func (s *Servers) Names(addrs ...string) (names []string) {
	for _, addr := range addrs {
		names = append(names, s.nodeAt(addr))
	}
	return names
}

func (s *Servers) nodeAt(addr string) string { return s.stack.NodeAt(addr).Name }

// Addr returns the address of a node; "" for an unknown one.
func (s *Servers) Addr(node string) string {
	for _, n := range s.stack.Nodes {
		if n.Name == node {
			return n.Addr
		}
	}
	return ""
}

// Redis returns the administrative connection to a node.
func (s *Servers) Redis(node string) *redis.Client {
	if s.admins[node] == nil {
		s.admins[node] = redis.NewClient(s.stack.Redis.Options(s.Addr(node)))
	}
	return s.admins[node]
}

// write returns an error unless a Redis node accepts a write.
func (s *Servers) write(ctx context.Context, node string) error {
	return s.Redis(node).Set(ctx, s.prefix+"probe", 1, time.Second).Err()
}

// Locks returns the locks on one Redis node.
func (s *Servers) Locks(ctx context.Context, node string) (Locks, error) {
	locks := Locks{}
	keys := s.Redis(node).Scan(ctx, 0, s.path.StoredKey(s.prefix, client.KeyPattern(s.prefix)), 10_000).Iterator()
	for keys.Next(ctx) {
		if order, ok := client.ParseOrder(keys.Val()); ok {
			locks[order] = true
		}
	}
	if err := keys.Err(); err != nil {
		return nil, fmt.Errorf("listing the locks on %s: %w", node, err)
	}
	return locks, nil
}

// Close closes the connections, and leaves the servers running.
func (s *Servers) Close() {
	for _, c := range s.admins {
		_ = c.Close()
	}
}
