package redis_test

import (
	"context"
	"errors"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/pool"
)

func TestFill_OpensAllConnections(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{PoolSize: 100, Primary: s.Redis.Primary})
	before := s.infoField(t, "total_connections_received")
	for range 2 { // Fill is idempotent
		noError(t, client.Fill(t.Context()))
	}
	after := s.infoField(t, "total_connections_received")
	if opened := must(s.raw.ClientList(t.Context()).Result())(t); strings.Count(opened, "id=") < 100 {
		t.Errorf("got %d connections, want at least 100:\n%s", strings.Count(opened, "id="), opened)
	}
	for _, variant := range variants { // no locker opens more connections, even for pipelines
		var wg sync.WaitGroup
		for range 100 {
			wg.Go(func() {
				locker, err := variant.newLocker(client)
				if err != nil {
					t.Error(err)
					return
				}
				if _, err := locker.TryLock(t.Context(), prefix+variant.name, time.Second); err != nil &&
					!errors.Is(err, lock.ErrHeld) {
					t.Errorf("%s: got %v, want a lock or ErrHeld", variant.name, err)
				}
			})
		}
		wg.Wait()
	}
	if now := s.infoField(t, "total_connections_received"); now != after {
		t.Errorf("%s connections before Fill, %s after it, %s after locking", before, after, now)
	}
}

func TestFill_ServerUnreachable(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{PoolSize: 8})
	s.proxy.Close()
	err := client.Fill(t.Context())
	if kind := lock.Kind(err); kind != "redis-connection" {
		t.Errorf("got %v (%s), want redis-connection", err, kind)
	}
}

func TestClient_NoErrorReplies(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	noError(t, s.raw.ConfigResetStat(t.Context()).Err())
	client := s.open(t, redis.Config{})
	noError(t, client.Fill(t.Context()))
	if err := redis.Check(t.Context(), client, redis.Requirements{Path: "all", Replicas: 1, Tokens: true,
		Prefix: prefix}); err != nil {
		t.Fatal(err)
	}
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		for range 3 {
			lease := must(locker.TryLock(t.Context(), key, time.Second))(t)
			if _, err := locker.TryLock(t.Context(), key, time.Second); !errors.Is(err, lock.ErrHeld) {
				t.Errorf("got %v, want ErrHeld", err)
			}
			if err := lease.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
		}
	})
	if n := s.infoField(t, "total_error_replies"); n != "0" {
		t.Errorf("%s error replies: NOSCRIPT %s, ERR %s", n, s.infoField(t, "errorstat_NOSCRIPT"),
			s.infoField(t, "errorstat_ERR"))
	}
}

// blocked returns the number of clients blocked in WAIT.
func (s *server) blocked(t *testing.T) string { return s.infoField(t, "blocked_clients") }

// Each caller waits for its own write on its own connection: both are in
// WAIT at the same time.
func TestWait_ConcurrentCallers(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{PoolSize: 2, ReadTimeout: 2 * testTimeout})
	locker := must(redis.NewSetNXWait(client, redis.WaitOptions{Replicas: 1, Timeout: testTimeout}))(t)
	noError(t, s.Faults.Pause("replica-1"))
	var wg sync.WaitGroup
	for _, key := range []string{"a", "b"} {
		wg.Go(func() {
			if _, err := locker.TryLock(t.Context(), prefix+key, 2*testTimeout); err != nil {
				t.Error(err)
			}
		})
	}
	eventually(t, "both callers are in WAIT", func() bool { return s.blocked(t) == "2" })
	noError(t, s.Faults.Resume("replica-1"))
	wg.Wait()
}

func TestClient_TracesPoolWait(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{PoolSize: 1, ReadTimeout: 2 * testTimeout})
	holder := must(redis.NewSetNXWait(client, redis.WaitOptions{Replicas: 1, Timeout: testTimeout}))(t)
	noError(t, s.Faults.Pause("replica-1"))
	var wg sync.WaitGroup
	wg.Go(func() {
		if _, err := holder.TryLock(t.Context(), prefix+"holder", 2*testTimeout); err != nil {
			t.Error(err)
		}
	})
	eventually(t, "the only connection is in WAIT", func() bool { return s.blocked(t) == "1" })
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		var trace pool.Trace
		ctx, cancel := context.WithTimeout(pool.WithTrace(t.Context(), &trace), 5*time.Millisecond)
		defer cancel()
		_, err := locker.TryLock(ctx, key, time.Second)
		if kind := lock.Kind(err); kind != "pool-timeout" {
			t.Errorf("got %v (%s), want pool-timeout", err, kind)
		}
		if trace.Wait <= 0 {
			t.Error("no wait was traced")
		}
		if s.exists(t, key) {
			t.Error("key still exists")
		}
	})
	noError(t, s.Faults.Resume("replica-1"))
	wg.Wait()
}

func TestClient_NoGoroutineLeak(t *testing.T) {
	s := start(t, env.Spec{Replicas: 1, Sentinels: 3})
	for name, config := range map[string]redis.Config{
		"direct":    {Primary: s.Redis.Primary, PoolSize: 20},
		"sentinels": {Sentinels: s.Redis.Sentinels, MasterName: s.Redis.MasterName, PoolSize: 20},
	} {
		t.Run(name, func(t *testing.T) {
			before := runtime.NumGoroutine()
			client := must(redis.Open(t.Context(), config))(t)
			noError(t, client.Fill(t.Context()))
			noError(t, client.Close())
			eventually(t, "all goroutines have ended", func() bool { return runtime.NumGoroutine() <= before })
		})
	}
}

// The client follows Sentinel to the promoted replica, whose script cache is empty.
func TestClient_SentinelFailover(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{Replicas: 2, Sentinels: 3, DownAfter: 500 * time.Millisecond})
	client := open(t, redis.Config{
		Sentinels: s.Redis.Sentinels, MasterName: s.Redis.MasterName, PoolSize: 4,
		ResolveTimeout: 50 * time.Millisecond,
	})
	noError(t, client.LoadScripts(t.Context()))
	noError(t, redis.Check(t.Context(), client, redis.Requirements{Path: "setnx", Prefix: prefix}))
	noError(t, client.Fill(t.Context()))
	noError(t, s.Faults.Kill("primary"))
	for _, variant := range variants {
		locker := must(variant.newLocker(client))(t)
		eventually(t, variant.name+" is granted by the promoted replica", func() bool {
			lease, err := locker.TryLock(t.Context(), prefix+variant.name, 30*time.Second)
			if err != nil {
				if kind := lock.Kind(err); kind == "other" || kind == "" {
					t.Errorf("Kind(%v) = %q, want a specific kind", err, kind)
				}
				return false
			}
			if err := lease.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
			return true
		})
	}
}

func TestOpen_InvalidConfig(t *testing.T) {
	const down = "127.0.0.1:1"
	for want, config := range map[string]redis.Config{
		"no Redis address":                {},
		"Sentinels require a master name": {Sentinels: []string{down}},
		"negative pool size":              {Primary: down, PoolSize: -1},
		"only database 0":                 {Cluster: []string{down}, DB: 1},
		"connection refused":              {Primary: down},
		"from Sentinels " + down:          {Sentinels: []string{down}, MasterName: "mymaster"},
	} {
		client, err := redis.Open(t.Context(), config)
		if err == nil {
			client.Close()
		}
		wantError(t, err, "...%s...", want)
	}
}
