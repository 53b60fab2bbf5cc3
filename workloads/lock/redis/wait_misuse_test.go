package redis_test

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/redis"
)

// WAIT is meaningful only after the write and on the same connection. With the replica
// stopped, it reports false acknowledgments elsewhere, while setnx-wait reports none.
func TestWait_FalseAcknowledgments(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	ctx := t.Context()
	early := s.raw.Conn()
	defer early.Close()
	noError(t, early.Set(ctx, prefix+"early", "owner", 0).Err())
	s.pauseSyncedReplica(t)
	inTransaction := goredis.NewIntCmd(ctx, "wait", 1, 20)
	if _, err := early.TxPipelined(ctx, func(tx goredis.Pipeliner) error {
		tx.Set(ctx, prefix+"in a transaction", "owner", 0)
		return tx.Process(ctx, inTransaction)
	}); err != nil {
		t.Fatal(err)
	}
	forEachWait(t, client, s.failsWith("unreplicated"))

	fresh := waitOnFreshConnection(t, s.Redis.Primary)
	used := s.raw.Conn() // go-redis has sent HELLO on it
	defer used.Close()
	onUsed := must(used.Wait(ctx, 1, 20*time.Millisecond).Result())(t)

	inScript, scriptErr := s.raw.Eval(ctx, "redis.call('SET', KEYS[1], 'owner') return redis.call('WAIT', 1, 20)",
		[]string{prefix + "in a script"}).Result()

	version := s.infoField(t, "redis_version")
	t.Logf("Redis %s, replica stopped: WAIT on a fresh connection %s, on a used one %d, in a transaction %d, "+
		"in a script %v (%v)",
		version, fresh, onUsed, inTransaction.Val(), inScript, scriptErr)

	// In a transaction it does not wait, and it counts the acknowledgments
	// of what was written before it.
	if inTransaction.Val() != 1 {
		t.Errorf("in a transaction: %d, want 1", inTransaction.Val())
	}
	// A connection that has written nothing remembers offset 0, which every
	// replica has acknowledged. Up to 7.0 any command moves it, from 7.2 only
	// one that wrote.
	if fresh != "1" {
		t.Errorf("on a fresh connection: %s, want 1", fresh)
	}
	if want := s.since72(t); (onUsed == 1) != want {
		t.Errorf("on a used connection: %d, want 0 up to 7.0, and 1 from 7.2", onUsed)
	}
	if !s.since72(t) && scriptErr == nil {
		t.Errorf("in a script: %v, want an error", inScript)
	}
}

// pauseSyncedReplica pauses the replica at a moment when it has acknowledged the primary's
// whole replication stream.
func (s *server) pauseSyncedReplica(t *testing.T) {
	t.Helper()
	upToDate := func() bool {
		return strings.Contains(s.infoField(t, "slave0"), ",offset="+s.infoField(t, "master_repl_offset")+",")
	}
	eventually(t, "the replica is stopped while it is up to date", func() bool {
		if !upToDate() {
			return false
		}
		noError(t, s.Faults.Pause("replica-1"))
		if upToDate() {
			return true
		}
		noError(t, s.Faults.Resume("replica-1"))
		return false
	})
	t.Cleanup(func() { noError(t, s.Faults.Resume("replica-1")) })
}

// waitOnFreshConnection returns the reply to WAIT as a connection's first command.
func waitOnFreshConnection(t *testing.T, addr string) string {
	t.Helper()
	conn := must(net.Dial("tcp", addr))(t)
	defer conn.Close()
	if _, err := fmt.Fprint(conn, "WAIT 1 20\r\n"); err != nil {
		t.Fatal(err)
	}
	reply := must(bufio.NewReader(conn).ReadString('\n'))(t)
	return strings.Trim(reply, ":\r\n")
}

// since72 reports whether the server is Redis 7.2 or later, or compatible with it.
func (s *server) since72(t *testing.T) bool {
	t.Helper()
	var major, minor int
	must(fmt.Sscanf(s.infoField(t, "redis_version"), "%d.%d", &major, &minor))(t)
	return major > 7 || major == 7 && minor >= 2
}

// WAIT has no key, so go-redis's ClusterClient sends it to any shard, and that shard's replica
// confirms a lock that it never saw.
func TestWait_ClusterClient(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := startCluster(t, processtest.Installed, time.Minute)
	ctx := t.Context()
	client := goredis.NewClusterClient(&goredis.ClusterOptions{Addrs: c.Redis.Addrs()})
	defer client.Close()
	owner := must(client.MasterForKey(ctx, c.newKey(0)))(t)
	noError(t, c.Faults.Pause(c.NodeAt(c.shards[0].Replicas[0]).Name))
	confirmed := func(client goredis.UniversalClient) (n int64) {
		for range 30 {
			wait := goredis.NewIntCmd(ctx, "wait", 1, 20)
			must(client.Pipelined(ctx, func(p goredis.Pipeliner) error {
				p.SetNX(ctx, c.newKey(0), "owner", time.Minute)
				return p.Process(ctx, wait)
			}))(t)
			n += wait.Val()
		}
		return n
	}
	if onAny, onOwner := confirmed(client), confirmed(owner); onAny == 0 || onOwner > 0 {
		t.Errorf("with the replica paused, ClusterClient confirmed %d locks and MasterForKey %d; want some and 0",
			onAny, onOwner)
	}
}
