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
	client := s.open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Primary}, PoolSize: 100})
	before := s.infoField(t, "total_connections_received")
	for range 2 { // Fill is idempotent
		noError(t, client.Fill(t.Context()))
	}
	after := s.infoField(t, "total_connections_received")
	if opened := must(s.raw.ClientList(t.Context()).Result())(t); strings.Count(opened, "id=") < 100 {
		t.Errorf("got %d connections, want at least 100:\n%s", strings.Count(opened, "id="), opened)
	}
	for name, locker := range lockers(t, client) { // no locker opens more connections, even for pipelines
		var wg sync.WaitGroup
		for range 100 {
			wg.Go(func() {
				if _, err := locker.TryLock(t.Context(), prefix+name, time.Second); err != nil &&
					!errors.Is(err, lock.ErrHeld) {
					t.Errorf("%s: got %v, want a lock or ErrHeld", name, err)
				}
			})
		}
		wg.Wait()
	}
	if now := s.infoField(t, "total_connections_received"); now != after {
		t.Errorf("%s connections before Fill, %s after it, %s after locking", before, after, now)
	}
}

// blocked returns the number of clients blocked in WAIT.
func (s *server) blocked(t *testing.T) string { return s.infoField(t, "blocked_clients") }

// Each caller waits for its own write on its own connection: both are in
// WAIT at the same time. Further callers wait for a connection.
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
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		var trace pool.Trace
		ctx, cancel := context.WithTimeout(pool.WithTrace(t.Context(), &trace), 100*time.Millisecond)
		defer cancel()
		_, err := locker.TryLock(ctx, key, time.Second)
		s.wantGone(t, key, err, "pool-timeout")
		if trace.Wait <= 0 {
			t.Error("no wait was traced")
		}
	})
	noError(t, s.Faults.Resume("replica-1"))
	wg.Wait()
}

func TestClient_NoGoroutineLeak(t *testing.T) {
	s := start(t, env.Spec{Replicas: 1, Sentinels: 3})
	for name, config := range map[string]redis.Config{
		"direct": {Redis: env.Redis{Primary: s.Redis.Primary}, PoolSize: 20},
		"sentinels": {
			Redis:    env.Redis{Sentinels: s.Redis.Sentinels, MasterName: s.Redis.MasterName},
			PoolSize: 20,
		},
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

func TestOpen_InvalidConfig(t *testing.T) {
	const down = "127.0.0.1:1"
	for want, config := range map[string]redis.Config{
		"no Redis address":                {},
		"Sentinels require a master name": {Redis: env.Redis{Sentinels: []string{down}}},
		"only database 0":                 {Redis: env.Redis{DB: 1}, Cluster: []string{down}},
		"connection refused":              {Redis: env.Redis{Primary: down}},
		"from Sentinels " + down:          {Redis: env.Redis{Sentinels: []string{down}, MasterName: "mymaster"}},
	} {
		_, err := redis.Open(t.Context(), config)
		wantError(t, err, "...%s...", want)
	}
}
