package redis_test

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// testCluster is a Redis Cluster of three shards with one replica each.
type testCluster struct {
	*env.Stack
	shards []env.Shard
	used   int // number of slots that newKey has handed out
}

func startCluster(t *testing.T, v processtest.Version, nodeTimeout time.Duration) *testCluster {
	t.Helper()
	spec := env.Spec{Topology: env.TopologyCluster, Replicas: 1, DownAfter: nodeTimeout}
	stack := processtest.StartWith(t, process.Backend{RedisServer: v.Program(t)}, spec)
	return &testCluster{Stack: stack, shards: stack.Redis.Shards}
}

// open returns a client whose only seed is the first primary.
func (c *testCluster) open(t *testing.T) *redis.Client {
	t.Helper()
	return open(t, redis.Config{Cluster: []string{c.shards[0].Primary}, PoolSize: 4})
}

func (c *testCluster) primary(t *testing.T, shard int) *goredis.Client {
	return rawClient(t, c.shards[shard].Primary)
}

// newKey returns a key in an unused slot of a shard.
func (c *testCluster) newKey(shard int) string {
	c.used++
	return prefix + env.SlotTag(c.shards[shard].Slots[0].Start+c.used)
}

// migrate moves key's slot between shards and calls halfway, if not nil, in the middle.
func (c *testCluster) migrate(t *testing.T, key string, from, to int, halfway func()) {
	t.Helper()
	noError(t, env.MigrateSlot(t.Context(), c.Redis, env.KeySlot(key), c.shards[from].Primary, c.shards[to].Primary,
		halfway))
}

func TestCluster_PoolToEachPrimary(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	c := startCluster(t, processtest.Versions()[0], time.Minute)
	client, paused := c.open(t), c.primary(t, 0)
	locker := redis.NewSetNX(client)
	noError(t, paused.Do(t.Context(), "client", "pause", 60_000, "write").Err())
	var callers sync.WaitGroup
	defer callers.Wait()
	defer paused.ClientUnpause(t.Context())
	for range client.PoolSize() {
		key := c.newKey(0)
		callers.Go(func() { _, _ = locker.TryLock(t.Context(), key, time.Minute) })
	}
	eventually(t, "a full pool", func() bool {
		return paused.InfoMap(t.Context(), "clients").Item("Clients", "blocked_clients") == strconv.Itoa(client.PoolSize())
	})
	if wantExclusive(t, locker, c.newKey(1)); client.PoolWait() > 0 {
		t.Errorf("a lock on another shard waited %v for a connection", client.PoolWait())
	}
}

func TestCluster(t *testing.T) {
	t.Parallel()
	for _, v := range []processtest.Version{processtest.Installed, processtest.NewestValkey()} {
		t.Run(v.Name, func(t *testing.T) {
			c := startCluster(t, v, time.Minute)
			t.Run("KeySlot", c.testKeySlot)
			t.Run("AllLockers", c.testAllLockers)
			t.Run("CounterPerSlot", c.testCounterPerSlot)
			t.Run("MinimalACL", c.testMinimalACL)
			t.Run("HalfMigratedSlot", c.testHalfMigratedSlot)
			t.Run("MigrationUnderContention", c.testMigrationUnderContention)
			t.Run("UnknownEndpoint", c.testUnknownEndpoint)
			t.Run("ReplicaStopped", c.testReplicaStopped)
		})
	}
}

func (c *testCluster) testKeySlot(t *testing.T) {
	node := c.primary(t, 0)
	for _, key := range []string{"", "123456789", "a{b}c", "a{}{b}", "a{{b}}", "a{b}{c}", "}a{b", "\xff\x00é"} {
		if got, want := env.KeySlot(key), must(node.ClusterKeySlot(t.Context(), key).Result())(t); got != int(want) {
			t.Errorf("KeySlot(%q) = %d, want %d", key, got, want)
		}
	}
}

func (c *testCluster) testAllLockers(t *testing.T) {
	client := c.open(t)
	test := func(t *testing.T, locker lock.Locker, _ string) {
		for shard := range c.shards {
			key := c.newKey(shard)
			lease := must(locker.TryLock(t.Context(), key, time.Minute))(t)
			noError(t, c.primary(t, shard).Get(t.Context(), key).Err())
			wantLock(t, locker, key, "held")
			noError(t, lease.Unlock(t.Context()))
			wantLock(t, locker, key, "")
		}
	}
	forEachLocker(t, client, test)
	for shard := range c.shards {
		if moved := (&server{raw: c.primary(t, shard)}).infoField(t, "errorstat_MOVED"); moved != "" {
			t.Errorf("shard %d sent MOVED (%s), want every command routed directly", shard, moved)
		}
	}
}

func (c *testCluster) testCounterPerSlot(t *testing.T) {
	const prefix = "counted:"
	client := c.open(t)
	locker := redis.NewFencing(client, prefix)
	slots := map[int]bool{}
	for i := range 300 {
		key := fmt.Sprintf("%s{%d}%d", prefix, i%30, i)
		slots[env.KeySlot(key)] = true
		wantLock(t, locker, key, "")
	}
	if n := must(client.Remove(t.Context(), client.CounterKeys(prefix)))(t); int(n) != len(slots) {
		t.Errorf("removed %d counters, want one for each of %d slots", n, len(slots))
	}
	for shard := range c.shards {
		if left := must(c.primary(t, shard).Keys(t.Context(), prefix+"*").Result())(t); len(left) > 0 {
			t.Errorf("shard %d still has %q", shard, left)
		}
	}
}

func (c *testCluster) testMinimalACL(t *testing.T) {
	setUser := func(rules string, addrs ...string) {
		for _, addr := range addrs {
			noError(t, rawClient(t, addr).Do(t.Context(), commandArgs("acl setuser app "+rules)...).Err())
		}
	}
	config := redis.Config{
		Redis:    env.Redis{Username: "app", Password: "secret"},
		Cluster:  c.shards[1].Replicas,
		PoolSize: 2,
	}
	needs := redis.Requirements{Path: "combined", Replicas: 1, Tokens: true, Prefix: prefix}
	setUser("on >secret ~lockcost:* "+minimalACL, c.Redis.Addrs()...)
	_, err := redis.Open(t.Context(), config)
	wantError(t, err, "cannot use redis at cluster %s: loading the slot map: "+noPermission,
		config.Cluster[0], "CLUSTER SLOTS", config.Cluster[0], "+cluster|slots")

	setUser("+cluster|slots +asking", c.Redis.Addrs()...)
	client := open(t, config)
	noError(t, prepareAndCheck(t, client, needs))
	setUser("-asking", c.shards[2].Primary)
	wantError(t, redis.Check(t.Context(), client, needs), noPermission, "ASKING", c.shards[2].Primary, "+asking")
}

// Behind a load balancer, nodes leave the host out of the slot map and of their redirections.
func (c *testCluster) testUnknownEndpoint(t *testing.T) {
	prefer := func(endpointType string) {
		for _, addr := range c.Redis.Addrs() {
			noError(t, rawClient(t, addr).ConfigSet(t.Context(), "cluster-preferred-endpoint-type", endpointType).Err())
		}
	}
	prefer("unknown-endpoint")
	defer prefer("ip")
	found := envtest.StartWith(t, external.Backend{Redis: c.shards[0].Primary}, env.Spec{}, processtest.SkipIfMissing)
	if got, want := found.Redis.Addrs(), c.Redis.Addrs(); !slices.Equal(got, want) {
		t.Errorf("found the nodes %v, want %v", got, want)
	}
	client, key := c.open(t), c.newKey(0)
	locker := redis.NewSetNX(client)
	c.migrate(t, key, 0, 1, func() { wantExclusive(t, locker, key+"asked") })
	wantExclusive(t, locker, key+"moved")
	if got := client.NodeFor(key); got != c.shards[1].Primary {
		t.Errorf("after MOVED, the slot's owner is %s, want %s", got, c.shards[1].Primary)
	}
}

func (c *testCluster) testHalfMigratedSlot(t *testing.T) {
	client := c.open(t)
	fencing := redis.NewFencing(client, prefix)
	setnx := redis.NewSetNXScript(client)
	key := c.newKey(0)
	held := map[string]lock.Lease{}
	for i := range 6 {
		held[fmt.Sprint(key, i)] = must(fencing.TryLock(t.Context(), fmt.Sprint(key, i), time.Minute))(t)
	}
	c.migrate(t, key, 0, 1, func() {
		noError(t, c.primary(t, 1).ScriptFlush(t.Context()).Err()) // the fallback to EVAL needs ASKING too
		for key, lease := range held {                             // some on each node
			wantLock(t, setnx, key, "held")
			noError(t, lease.Unlock(t.Context()))
		}
		wantLock(t, fencing, key, "redis-tryagain")
		must(setnx.TryLock(t.Context(), key, time.Minute))(t)
		wantLock(t, setnx, key, "held")
		if n := must(client.Remove(t.Context(), []string{key, key + "absent"}))(t); n != 1 {
			t.Errorf("removed %d keys, want 1", n)
		}
		if got := client.NodeFor(key); got != c.shards[0].Primary {
			t.Errorf("ASK changed the slot's owner to %s", got)
		}
	})
	if got := must(fencing.TryLock(t.Context(), key, time.Minute))(t).Token(); got != 7 {
		t.Errorf("token after the migration = %d, want 7", got)
	}
}

func (c *testCluster) testMigrationUnderContention(t *testing.T) {
	key := c.newKey(0)
	var holders, grants atomic.Int64
	var done atomic.Bool
	var wg sync.WaitGroup
	defer wg.Wait()
	defer done.Store(true)
	for range 3 {
		locker := redis.NewSetNX(c.open(t))
		wg.Go(func() {
			for ; !done.Load(); time.Sleep(time.Millisecond) {
				lease, err := locker.TryLock(t.Context(), key, time.Minute)
				if err == nil {
					if n := holders.Add(1); n > 1 {
						t.Errorf("%d holders, want 1", n)
					}
					time.Sleep(time.Millisecond)
					holders.Add(-1)
					grants.Add(1)
					err = lease.Unlock(t.Context())
				}
				if err != nil && !errors.Is(err, lock.ErrHeld) {
					t.Error(err)
				}
			}
		})
	}
	progress := func() {
		want := grants.Load() + 20
		eventually(t, "more locks are granted", func() bool { return grants.Load() >= want })
	}
	progress()
	c.migrate(t, key, 0, 1, progress)
	progress()
}

// WAIT must reach the shard that has the lock, wherever the client first sent the command.
func (c *testCluster) testReplicaStopped(t *testing.T) {
	const stopped = 2
	// Valkey waits for the replicas in CLUSTER SETSLOT, so slots move while all are running.
	whileStopped := func(f func()) {
		replica := c.NodeAt(c.shards[stopped].Replicas[0]).Name
		noError(t, c.Faults.Pause(replica))
		defer func() { noError(t, c.Faults.Resume(replica)) }()
		f()
	}
	for _, roundTrips := range []int{1, 2} {
		client := c.open(t)
		options := redis.WaitOptions{Replicas: 1, Timeout: waitTimeout, RoundTrips: roundTrips}
		slow := must(redis.NewSetNXWait(client, options))(t)
		options.Timeout = 50 * time.Millisecond
		fast := must(redis.NewSetNXWait(client, options))(t)
		whileStopped(func() {
			key := c.newKey(stopped)
			for range len(c.shards) {
				wantLock(t, fast, key, "unreplicated") // "held" if it were not rolled back
			}
			for range len(c.shards) {
				wantLock(t, slow, c.newKey(0), "")
				wantLock(t, slow, c.newKey(1), "")
			}
		})
		key := c.newKey(0)
		redirected := func() {
			whileStopped(func() { wantLock(t, fast, key, "unreplicated") })
			wantLock(t, slow, key, "")
		}
		c.migrate(t, key, 0, stopped, redirected) // by ASK
		redirected()                              // by MOVED
	}
}

// The client's only seed fails, so nobody redirects it: it must reload the slot map.
func TestCluster_Failover(t *testing.T) {
	envtest.Long(t)
	for name, fault := range map[string]func(env.Faults, string) error{"crash": env.Faults.Kill,
		"hang": env.Faults.Pause} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := startCluster(t, processtest.Installed, time.Second)
			shard, key := c.shards[0], c.newKey(0)
			client := open(t, redis.Config{Cluster: []string{shard.Primary}, ReadTimeout: waitTimeout + time.Second})
			idle := must(redis.NewSetNXWait(client, redis.WaitOptions{Replicas: 1, Timeout: waitTimeout}))(t)
			lease := must(idle.TryLock(t.Context(), key, time.Hour))(t)
			busy := redis.NewSetNX(open(t, redis.Config{
				Cluster: []string{shard.Primary}, ReadTimeout: time.Second, ResolveTimeout: 100 * time.Millisecond,
			}))

			noError(t, fault(c.Faults, c.NodeAt(shard.Primary).Name))
			eventually(t, "the promoted replica reports the lock as held", func() bool {
				_, err := busy.TryLock(t.Context(), key, time.Hour)
				return errors.Is(err, lock.ErrHeld)
			})
			for _, addr := range c.Redis.Addrs()[1:] {
				node := rawClient(t, addr)
				eventually(t, "all nodes know the new primary", func() bool {
					return must(env.ReadShards(t.Context(), node))(t)[0].Primary == shard.Replicas[0]
				})
			}
			noError(t, lease.Unlock(t.Context())) // this client's first command since the fault
			wantLock(t, busy, key, "")
		})
	}
}

// The two topologies alternate, so that noise affects both alike. The shards are visited one after the other:
// three servers that take turns are idle for longer than one, and respond more slowly whatever the client does.
func TestCluster_Overhead(t *testing.T) {
	envtest.Long(t)
	envtest.Idle(t)
	envtest.Weekly(t)
	envtest.Retry(t, testClusterOverhead)
}

func testClusterOverhead(t *testing.T, times *envtest.Times) {
	c := startCluster(t, processtest.Installed, 0)
	var lockers []lock.Locker
	for _, config := range []redis.Config{
		{
			Redis:    env.Redis{Primary: startWithReplica(t).Redis.Primary},
			PoolSize: 1,
		},
		{Cluster: c.Redis.Addrs(), PoolSize: 1},
	} {
		client := must(redis.New(config))(t)
		noError(t, client.WarmUp(t.Context(), client.PoolSize()))
		defer client.Close()
		lockers = append(lockers, redis.NewSetNX(client))
	}
	const samples = 3000
	var latencies [2][]time.Duration
	for n := range samples {
		key := c.newKey(n * len(c.shards) / samples)
		for i, locker := range lockers {
			start := time.Now()
			lease, err := locker.TryLock(t.Context(), key, time.Minute)
			latencies[i] = append(latencies[i], time.Since(start))
			noError(t, err)
			noError(t, lease.Unlock(t.Context()))
		}
	}
	slices.Sort(latencies[0])
	slices.Sort(latencies[1])
	single, cluster := latencies[0][samples/2], latencies[1][samples/2]
	if ratio := float64(cluster) / float64(single); ratio > 1.3 {
		times.Errorf("acquire P50 is %v on a cluster and %v on one primary: ratio %.2f, want at most 1.3",
			cluster, single, ratio)
	}
}
