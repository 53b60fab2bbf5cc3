package check

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/bench/internal/poll"
	"lockcost/env"
)

// serverTimeout bounds each wait for lockcost's own servers.
const serverTimeout = 30 * time.Second

// spec returns the servers for a topology.
func spec(topology env.Topology) env.Spec {
	s := env.Spec{Replicas: 1, Ledger: true, RelaxedLedger: true}
	if topology == env.TopologySentinel {
		// The Sentinels fail over only when a check tells them to.
		s.Sentinels, s.DownAfter = 3, time.Hour
	}
	return s
}

// replicaSet is a Redis primary and its replica, which trade roles in each failover. Clients find the
// primary through the Sentinels, if the stack has any, and otherwise behind the endpoint.
type replicaSet struct {
	stack            *env.Stack
	primary, replica *redisNode
	endpoint         *relay // nil with Sentinel

	observer observer
	monitor  atomic.Pointer[monitor] // monitors the primary
	next     atomic.Pointer[monitor] // monitors the promoted replica while clients can use both nodes
	own      sync.Map                // the addresses of lockcost's own connections
}

type redisNode struct {
	*redis.Client
	name, addr string
	killed     bool
}

func newReplicaSet(stack *env.Stack, o observer) (_ *replicaSet, err error) {
	r := &replicaSet{stack: stack, observer: o}
	node := func(addr string) *redisNode {
		return &redisNode{Client: r.client(addr, 0), name: stack.NodeAt(addr).Name, addr: addr}
	}
	if len(stack.Redis.Sentinels) == 0 {
		if r.endpoint, err = startRelay(stack.Redis.Primary, hooks{}); err != nil {
			return nil, err
		}
	}
	r.primary, r.replica = node(stack.Redis.Primary), node(stack.Redis.Replicas[0])
	return r, nil
}

// client returns a client whose commands are not mistaken for those of the service.
func (r *replicaSet) client(addr string, db int) *redis.Client {
	o := r.stack.Redis.Options(addr)
	o.DB = db
	o.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err == nil {
			r.own.Store(conn.LocalAddr().String(), true)
		}
		return conn, err
	}
	return redis.NewClient(o)
}

// addresses returns the addresses to give to the service. They never include that of a node, because a
// node's role changes.
func (r *replicaSet) addresses() env.Redis {
	if r.endpoint != nil {
		return env.Redis{Primary: r.endpoint.addr()}
	}
	return env.Redis{Sentinels: r.stack.Redis.Sentinels, MasterName: r.stack.Redis.MasterName}
}

func (r *replicaSet) command(c command) {
	if _, own := r.own.Load(c.client); !own {
		r.observer.command(c)
	}
}

func (r *replicaSet) notification(name string, k key) { r.observer.notification(name, k) }

// watch monitors the current primary.
func (r *replicaSet) watch(ctx context.Context) error {
	r.unwatch()
	m, err := r.next.Load(), error(nil)
	if m == nil {
		m, err = startMonitor(ctx, r.primary.addr, r)
	}
	r.monitor.Store(m)
	r.next.Store(nil)
	return err
}

func (r *replicaSet) unwatch() {
	if m := r.monitor.Swap(nil); m != nil {
		m.sync()
		m.close()
	}
}

// sync returns when the observer has received everything that the primary has done so far.
func (r *replicaSet) sync() {
	for _, m := range []*monitor{r.monitor.Load(), r.next.Load()} {
		if m != nil {
			m.sync()
		}
	}
}

// exists reports whether the primary has a key.
func (r *replicaSet) exists(ctx context.Context, k key) (bool, error) {
	c := r.client(r.primary.addr, k.db)
	defer c.Close()
	n, err := c.Exists(ctx, k.name).Result()
	return n > 0, err
}

// expire ends the lease of a key, and returns when the key has expired.
func (r *replicaSet) expire(ctx context.Context, k key) error {
	c := r.client(r.primary.addr, k.db)
	defer c.Close()
	// The TTL must outlast the command that sets it, or Redis reports a deletion instead of an expiry.
	const rest = 50 * time.Millisecond
	if err := c.PExpire(ctx, k.name, rest).Err(); err != nil {
		return err
	}
	if err := poll.Sleep(ctx, rest+2*time.Millisecond); err != nil {
		return err
	}
	return c.Exists(ctx, k.name).Err() // a key expires when it is read
}

// disconnect takes the replica's link down, and keeps it down with a password that the primary rejects.
// A proxy would change the address that the replica reports, and Redisson ignores such a replica.
func (r *replicaSet) disconnect(ctx context.Context) error {
	if err := r.replica.ConfigSet(ctx, "masterauth", "wrong").Err(); err != nil {
		return err
	}
	return r.primary.ClientKillByFilter(ctx, "type", "replica").Err()
}

// promote makes the replica a primary, which is the first step of every failover. Clients do not know yet.
func (r *replicaSet) promote(ctx context.Context) error {
	return r.replica.Do(ctx, "replicaof", "no", "one").Err()
}

// kill kills the primary.
func (r *replicaSet) kill() error {
	r.unwatch()
	r.primary.killed = true
	return r.stack.Faults.Kill(r.primary.name)
}

// announce promotes the replica, and sends clients to it. Both nodes are monitored until completeFailover,
// because a client of Sentinel may retry on the new primary at any time.
func (r *replicaSet) announce(ctx context.Context) error {
	if r.endpoint != nil {
		return r.promote(ctx)
	}
	sentinel := redis.NewSentinelClient(r.stack.Redis.SentinelOptions(r.stack.Redis.Sentinels[0]))
	defer sentinel.Close()
	const tilt = 30 * time.Second // Sentinel does nothing for this long after it has stalled for 2 s
	if err := poll.Until(ctx, tilt+serverTimeout, func() error { return r.driveFailover(ctx, sentinel) }); err != nil {
		return err
	}
	// The promotion closes all connections, so the monitor has to start after it.
	m, err := startMonitor(ctx, r.replica.addr, r)
	r.next.Store(m)
	return err
}

// driveFailover returns nil if the Sentinel has promoted the replica. Otherwise it requests a
// failover, unless one is under way. One request is not enough: just after a failover, Sentinel knows
// too little about the new replica, and on a busy machine it may abort.
func (r *replicaSet) driveFailover(ctx context.Context, sentinel *redis.SentinelClient) error {
	name := r.stack.Redis.MasterName
	primary, err := sentinel.Master(ctx, name).Result()
	if err != nil {
		return err
	}
	addr, err := sentinel.GetMasterAddrByName(ctx, name).Result()
	if err != nil || net.JoinHostPort(addr[0], addr[1]) == r.replica.addr {
		return err
	}
	if !strings.Contains(primary["flags"], "failover_in_progress") {
		err = sentinel.Failover(ctx, name).Err()
	}
	return cmp.Or(err, fmt.Errorf("the Sentinel has not promoted the replica (flags %s)", primary["flags"]))
}

// completeFailover must be called after announce. It returns when clients can find only the new primary.
func (r *replicaSet) completeFailover(ctx context.Context) error {
	for _, addr := range r.stack.Redis.Sentinels {
		if err := r.awaitSentinel(ctx, addr); err != nil {
			return err
		}
	}
	r.primary, r.replica = r.replica, r.primary
	if err := r.watch(ctx); err != nil {
		return err
	}
	if r.endpoint != nil {
		r.endpoint.redirect(r.primary.addr)
	}
	if r.replica.killed {
		return nil
	}
	return r.demote(ctx)
}

// awaitSentinel waits until a Sentinel has switched to the replica.
func (r *replicaSet) awaitSentinel(ctx context.Context, addr string) error {
	sentinel := redis.NewSentinelClient(r.stack.Redis.SentinelOptions(addr))
	defer sentinel.Close()
	return poll.Until(ctx, serverTimeout, func() error {
		primary, err := sentinel.Master(ctx, r.stack.Redis.MasterName).Result()
		if err == nil && net.JoinHostPort(primary["ip"], primary["port"]) != r.replica.addr {
			err = fmt.Errorf("the Sentinel at %s has not switched to the new primary", addr)
		}
		return err
	})
}

// demote makes the node in r.replica a replica, and disconnects its clients as Sentinel does.
func (r *replicaSet) demote(ctx context.Context) error {
	host, port, _ := net.SplitHostPort(r.primary.addr)
	return cmp.Or(
		r.replica.ConfigSet(ctx, "masterauth", "").Err(),
		r.replica.Do(ctx, "replicaof", host, port).Err(),
		r.replica.ClientKillByFilter(ctx, "type", "normal").Err(),
		r.replica.ClientKillByFilter(ctx, "type", "pubsub").Err(),
	)
}

// restore ends any fault, as an operator would, and waits until the replica is in sync.
func (r *replicaSet) restore(ctx context.Context) error {
	for _, n := range []*redisNode{r.primary, r.replica} {
		if n.killed {
			if _, err := r.stack.Faults.Restart(ctx, n.name); err != nil {
				return err
			}
			n.killed = false
		}
	}
	if r.monitor.Load() == nil {
		if err := r.watch(ctx); err != nil {
			return err
		}
	}
	// Both nodes may have lost our connection, and a restarted one may have its old role.
	err := poll.Until(ctx, serverTimeout, func() error {
		return cmp.Or(r.primary.Do(ctx, "replicaof", "no", "one").Err(), r.demote(ctx))
	})
	if err != nil {
		return err
	}
	return poll.Until(ctx, serverTimeout, func() error {
		info, err := env.ReadInfo(ctx, r.primary.Client, "replication")
		if err == nil && env.OnlineReplicas(info) == 0 {
			err = errors.New("the Redis replica is not online")
		}
		return err
	})
}

func (r *replicaSet) close() {
	r.unwatch()
	if m := r.next.Load(); m != nil {
		m.close()
	}
	if r.endpoint != nil {
		r.endpoint.close()
	}
	_ = r.primary.Close()
	_ = r.replica.Close()
}
