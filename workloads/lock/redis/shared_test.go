package redis_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func sequentialWait(t *testing.T, c *redis.Client, timeout time.Duration) lock.Locker {
	return must(redis.NewSetNXWait(c, redis.WaitOptions{Replicas: 1, Timeout: timeout, RoundTrips: 2}))(t)
}

func TestShared_EveryLockerOnOneConnection(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{Shared: true})
	noError(t, s.raw.ScriptFlush(t.Context()).Err())
	dialed := s.infoField(t, "total_connections_received")
	forEachLocker(t, client, wantExclusive)
	if got := s.infoField(t, "total_connections_received"); got != dialed {
		t.Errorf("Redis has had %s connections, want still %s", got, dialed)
	}
}

// Every other caller gives up while its command is under way. Their RTTs must overlap, or the test would time out.
func TestShared_RepliesReachTheirCallers(t *testing.T) {
	t.Parallel()
	const rtt = 100 * time.Millisecond
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{Shared: true, RTT: rtt})
	id := client.Do(t.Context(), "", "client", "id").Val()
	var callers sync.WaitGroup
	for i := range 2000 {
		callers.Go(func() {
			patience := []time.Duration{testTimeout, rtt / 2}[i%2]
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			got, err := client.Do(ctx, "", "echo", i).Int()
			if err == nil && got != i || err != nil && patience > rtt {
				t.Errorf("caller %d got %d, %v", i, got, err)
			}
		})
	}
	callers.Wait()
	if got := client.Do(t.Context(), "", "client", "id").Val(); got != id {
		t.Errorf("the connection has the ID %v, want still %v", got, id)
	}
}

func TestShared_WaitBlocksTheOtherCallers(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{Shared: true, ReadTimeout: time.Hour, ResolveTimeout: time.Second})
	locker, ended := sequentialWait(t, client, time.Minute), make(chan error)
	id := must(client.Do(t.Context(), "", "client", "id").Int64())(t)
	go func() {
		_, err := locker.TryLock(t.Context(), prefix+"first", time.Minute)
		ended <- err
	}()
	eventually(t, "WAIT", func() bool { return s.infoField(t, "blocked_clients") == "1" })
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	_, err := redis.NewSetNX(client).TryLock(ctx, prefix+"second", time.Minute)
	wantKind(t, err, "redis-timeout")

	noError(t, s.raw.ClientUnblock(t.Context(), id).Err())
	wantKind(t, <-ended, "unreplicated")
	noError(t, client.Do(t.Context(), "", "ping").Err())
	if keys := s.raw.Keys(t.Context(), "*").Val(); len(keys) > 0 {
		t.Errorf("the backlog has left %q", keys)
	}
}

// On a new connection WAIT would succeed at once, whatever has become of the write.
func TestShared_NoWaitAfterAReconnect(t *testing.T) {
	t.Parallel()
	const key = prefix + "key"
	s := startWithReplica(t)
	client := must(redis.New(redis.Config{Redis: s.Redis, Shared: true, RTT: 2 * time.Second}))(t)
	defer client.Close()
	locker, ended := sequentialWait(t, client, time.Second), make(chan error)
	go func() {
		_, err := locker.TryLock(t.Context(), key, time.Minute)
		ended <- err
	}()
	eventually(t, "the write", func() bool { return s.exists(t, key) })
	noError(t, s.raw.ClientKillByFilter(t.Context(), "type", "normal").Err())
	wantKind(t, <-ended, "redis-connection")
	noError(t, client.Do(t.Context(), "", "ping").Err())
}

func TestShared_LeavesAServerThatWasReplaced(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	for name, fault := range map[string][]any{
		"demoted": {"replicaof", "127.0.0.1", 1}, "silent": {"client", "pause", 60_000, "write"},
	} {
		s := start(t, env.Spec{})
		client := s.open(t, redis.Config{Shared: true, ReadTimeout: 2 * time.Second})
		id := must(client.Do(t.Context(), "", "client", "id").Int())(t)
		noError(t, s.raw.Do(t.Context(), fault...).Err())
		client.Do(t.Context(), "", "set", "key", "value")
		eventually(t, "a new connection in place of that to a "+name+" server", func() bool {
			got, err := client.Do(t.Context(), "", "client", "id").Int()
			return err == nil && got != id
		})
	}
}

// The backlog fills up, and then blocks the writer.
func TestShared_LeavesASilentServerWithAFullBacklog(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{Shared: true, ReadTimeout: 2 * time.Second})
	id := must(client.Do(t.Context(), "", "client", "id").Int())(t)
	noError(t, s.raw.Do(t.Context(), "client", "pause", 60_000, "write").Err())
	var callers sync.WaitGroup
	defer callers.Wait()
	for range 17 {
		callers.Go(func() {
			for range 1000 {
				callers.Go(func() { client.Do(t.Context(), "", "set", "key", "value") })
			}
		})
	}
	eventually(t, "a new connection", func() bool {
		got, err := client.Do(t.Context(), "", "client", "id").Int()
		return err == nil && got != id
	})
}

// The writes behind a rejected one may have reached the new primary, so their callers must not get its refusal.
func TestShared_RefusalReachesOnlyItsCaller(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	noError(t, s.raw.Do(t.Context(), "replicaof", "127.0.0.1", 1).Err())
	held, resume := context.WithCancel(t.Context())
	var writing atomic.Bool
	holdWrite := func(chunk []byte) time.Duration {
		if bytes.Contains(chunk, []byte("value")) {
			writing.Store(true)
			<-held.Done()
		}
		return 0
	}
	addr := proxytest.NewDelaying(t, s.Redis.Primary, func() proxytest.Delay { return holdWrite }).Addr()
	client := open(t, redis.Config{Redis: env.Redis{Primary: addr}, Shared: true})

	first, second := make(chan error, 1), make(chan error, 1)
	go func() { first <- client.Do(t.Context(), "", "set", "key", "value").Err() }()
	eventually(t, "the write", writing.Load)
	sent := client.RoundTrips()
	go func() {
		_, err := redis.NewPing(client).TryLock(t.Context(), "", time.Minute)
		second <- err
	}()
	eventually(t, "the request behind it", func() bool { return client.RoundTrips() > sent })
	resume()

	if err := <-first; !strings.Contains(fmt.Sprint(err), "READONLY") {
		t.Errorf("the write got %v, want READONLY", err)
	}
	wantKind(t, <-second, "redis-connection")
}

func TestShared_PasswordForARedisThatHasNone(t *testing.T) {
	t.Parallel()
	r := env.Redis{Primary: processtest.Redis(t), Password: "secret"}
	for _, shared := range []bool{false, true} {
		noError(t, open(t, redis.Config{Redis: r, Shared: shared}).Do(t.Context(), "", "ping").Err())
	}
}

func TestShared_Login(t *testing.T) {
	t.Parallel()
	addr := processtest.Redis(t, "user app on >secret ~* +@all")
	r := env.Redis{Primary: addr, Username: "app", Password: "secret", DB: 3}
	info := open(t, redis.Config{Redis: r, Shared: true}).Do(t.Context(), "", "client", "info").Val()
	if text := fmt.Sprint(info); !strings.Contains(text, "user=app") || !strings.Contains(text, "db=3") {
		t.Errorf("got the connection %s, want the user app in database 3", text)
	}
	r.Password = "wrong"
	_, err := redis.Open(t.Context(), redis.Config{Redis: r, Shared: true})
	wantKind(t, err, "redis-noauth")
}

func TestShared_FollowsSentinel(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	s := start(t, env.Spec{Replicas: 1, Sentinels: 3, DownAfter: time.Second})
	client := open(t, redis.Config{Redis: s.Redis, Shared: true})
	wantExclusive(t, sequentialWait(t, client, waitTimeout), prefix+"before")
	envtest.Kill(t, s.Stack, "primary")
	envtest.Eventually(t, "a lock on the new primary", func() error {
		return lock.Probe(t.Context(), redis.NewSetNX(client), prefix+"after")
	})
}

func TestShared_Cluster(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	c := startCluster(t, processtest.Versions()[0], time.Minute)
	client := open(t, redis.Config{Cluster: []string{c.shards[0].Primary}, Shared: true})
	locker := sequentialWait(t, client, waitTimeout)
	for shard := range c.shards {
		wantExclusive(t, locker, c.newKey(shard))
	}
	key := c.newKey(0)
	c.migrate(t, key, 0, 1, func() { wantExclusive(t, locker, key) })
	wantExclusive(t, locker, key)
}
