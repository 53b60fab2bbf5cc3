// Package replicaset runs failovers between a Redis primary and its replica, and observes their keys.
package replicaset

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/check/internal/trace"
	"lockcost/env"
	"lockcost/env/poll"
)

// serverTimeout bounds each wait for the servers.
const serverTimeout = 30 * time.Second

// Set is a Redis primary and its replica, which trade roles in each failover. Clients find the primary through the
// Sentinels, if the stack has any, and otherwise behind an endpoint. Only Track may be called concurrently.
type Set struct {
	stack            *env.Stack
	nodes            map[string]*node // by address
	primary, replica *node
	epoch            int // of the Sentinels' configuration, which each failover raises
	expired          func(trace.Key)
	redirect         func(primary string)
}

// New returns the set of a stack with one replica. It calls expired for each key that expires, at the latest before
// the next command of the service is recorded. Without Sentinels, it calls redirect to move the endpoint.
func New(stack *env.Stack, expired func(trace.Key), redirect func(primary string)) *Set {
	s := &Set{stack: stack, nodes: map[string]*node{}, expired: expired, redirect: redirect}
	for _, addr := range []string{stack.Redis.Primary, stack.Redis.Replicas[0]} {
		s.nodes[addr] = &node{
			Client: s.client(addr, 0), name: stack.NodeAt(addr).Name, addr: addr, databases: map[int]*redis.Client{},
		}
	}
	s.primary, s.replica = s.nodes[stack.Redis.Primary], s.nodes[stack.Redis.Replicas[0]]
	return s
}

func (s *Set) client(addr string, db int) *redis.Client {
	o := s.stack.Redis.Options(addr)
	o.DB, o.MaxRetries = db, 1 // a failover closes all connections
	return redis.NewClient(o)
}

// AwaitReplica returns when the replica has everything that was written so far.
func (s *Set) AwaitReplica(ctx context.Context) error {
	return poll.Until(ctx, serverTimeout, func() error {
		// WAIT covers only the writes of its own connection, and PUBLISH is a write that leaves no key.
		pipeline := s.primary.Pipeline()
		pipeline.Publish(ctx, "lockcost", "")
		wait := pipeline.Do(ctx, "wait", 1, 100)
		_, err := pipeline.Exec(ctx)
		if n, _ := wait.Int(); err == nil && n == 0 {
			err = errors.New("the Redis replica is not online")
		}
		return err
	})
}

// Disconnect takes the replica's link down, and keeps it down with a password that the primary rejects.
// A proxy would change the address that the replica reports, and Redisson ignores such a replica.
func (s *Set) Disconnect(ctx context.Context) error {
	if err := s.replica.ConfigSet(ctx, "masterauth", "wrong").Err(); err != nil {
		return err
	}
	return s.primary.ClientKillByFilter(ctx, "type", "replica").Err()
}

// Promote makes the replica a primary, which is the first step of every failover. Clients do not know yet.
func (s *Set) Promote(ctx context.Context) error {
	return s.replica.Do(ctx, "replicaof", "no", "one").Err()
}

// Kill kills the primary.
func (s *Set) Kill() error {
	s.primary.killed = true
	return s.stack.Faults.Kill(s.primary.name)
}

// Announce promotes the replica, and sends clients to it.
//
// It does the work of the Sentinel that leads a failover, and tells each of them the new configuration in the name of
// another. SENTINEL FAILOVER would have the same result, but may never get there on a busy machine: a Sentinel does
// nothing for 30 s after it has stalled, and the others may demote the replica again meanwhile.
func (s *Set) Announce(ctx context.Context) error {
	if err := s.Promote(ctx); err != nil {
		return err
	}
	s.epoch++
	for _, addr := range s.stack.Redis.Sentinels {
		if err := poll.Until(ctx, serverTimeout, func() error { return s.sendHello(ctx, addr) }); err != nil {
			return fmt.Errorf("the Sentinel on %s: %w", addr, err)
		}
	}
	return nil
}

// sendHello tells a Sentinel that the replica is the primary of the current epoch.
//
// Source: "Configuration propagation" in the documentation of Sentinel, and sentinelSendHello in Redis.
func (s *Set) sendHello(ctx context.Context, addr string) error {
	name := s.stack.Redis.MasterName
	sentinel := redis.NewSentinelClient(s.stack.Redis.SentinelOptions(addr))
	defer sentinel.Close()
	peers, err := sentinel.Sentinels(ctx, name).Result()
	if err != nil || len(peers) == 0 {
		return cmp.Or(err, errors.New("it knows no other Sentinel"))
	}
	host, port, _ := net.SplitHostPort(s.replica.addr)
	sender, epoch := peers[0], strconv.Itoa(s.epoch)
	hello := strings.Join([]string{sender["ip"], sender["port"], sender["runid"], epoch, name, host, port, epoch}, ",")
	return sentinel.Process(ctx, redis.NewCmd(ctx, "publish", "__sentinel__:hello", hello))
}

// CompleteFailover must be called after Announce. It returns when clients can find only the new primary.
func (s *Set) CompleteFailover(ctx context.Context) error {
	promoted := func(addr string) bool { return addr == s.replica.addr }
	if err := s.stack.Redis.AwaitSentinels(ctx, serverTimeout, promoted); err != nil {
		return err
	}
	s.primary, s.replica = s.replica, s.primary
	if len(s.stack.Redis.Sentinels) == 0 {
		s.redirect(s.primary.addr)
	}
	if s.replica.killed {
		return nil
	}
	return s.demote(ctx)
}

// demote makes the node in s.replica a replica, and disconnects its clients as Sentinel does.
func (s *Set) demote(ctx context.Context) error {
	host, port, _ := net.SplitHostPort(s.primary.addr)
	return cmp.Or(
		s.replica.ConfigSet(ctx, "masterauth", "").Err(),
		s.replica.Do(ctx, "replicaof", host, port).Err(),
		s.replica.ClientKillByFilter(ctx, "type", "normal").Err(),
		s.replica.ClientKillByFilter(ctx, "type", "pubsub").Err(),
	)
}

// Restore ends any fault, as an operator would, and waits until the replica is in sync.
func (s *Set) Restore(ctx context.Context) error {
	for _, n := range []*node{s.primary, s.replica} {
		if n.killed {
			if _, err := s.stack.Faults.Restart(ctx, n.name); err != nil {
				return err
			}
			n.killed = false
		}
	}
	// Both nodes may have lost our connection, and a restarted one may have its old role.
	err := poll.Until(ctx, serverTimeout, func() error {
		return cmp.Or(s.primary.Do(ctx, "replicaof", "no", "one").Err(), s.demote(ctx))
	})
	if err != nil {
		return err
	}
	return s.AwaitReplica(ctx)
}

// Close closes the connections to the servers.
func (s *Set) Close() {
	for _, n := range s.nodes {
		n.mu.Lock()
		n.unsubscribe()
		for _, client := range n.databases {
			_ = client.Close()
		}
		n.mu.Unlock()
		_ = n.Close()
	}
}
