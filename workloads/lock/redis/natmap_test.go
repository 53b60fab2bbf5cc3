package redis_test

import (
	"slices"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestNATMap_DialsProxy(t *testing.T) {
	s := start(t, env.Spec{})
	client := open(t, redis.Config{
		Redis: env.Redis{Primary: s.Redis.Primary, NATMap: map[string]string{s.Redis.Primary: s.proxy.Addr()}},
	})
	s.proxy.CutReply(1)
	wantLock(t, redis.NewSetNX(client), prefix, "redis-connection")
	s.proxy.Close()
	err := client.Fill(t.Context())
	wantKind(t, err, "redis-connection")
	wantError(t, err, "...cannot connect to %s...", s.Redis.Primary)
}

// The client follows Sentinel to the promoted replica, whose script cache is empty, and reaches
// both primaries through their proxies.
func TestClient_SentinelFailover(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{Replicas: 2, Sentinels: 3, DownAfter: 500 * time.Millisecond})
	natMap := map[string]string{s.Redis.Primary: s.proxy.Addr()}
	var promoted []<-chan struct{}
	for _, addr := range s.Redis.Replicas {
		p := proxytest.New(t, addr)
		natMap[addr], promoted = p.Addr(), append(promoted, p.CutReply(1))
	}
	client := open(t, redis.Config{
		Redis:          env.Redis{Sentinels: s.Redis.Sentinels, MasterName: s.Redis.MasterName, NATMap: natMap},
		PoolSize:       4,
		ResolveTimeout: 50 * time.Millisecond,
	})
	noError(t, prepareAndCheck(t, client, redis.Requirements{Path: "setnx", Prefix: prefix}))
	s.proxy.CutReply(1)
	wantLock(t, redis.NewSetNX(client), prefix, "redis-connection")
	noError(t, s.Faults.Kill("primary"))
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		envtest.Eventually(t, "the promoted replica grants the lock", func() error {
			lease, err := locker.TryLock(t.Context(), key, 5*time.Second)
			if err == nil {
				noError(t, lease.Unlock(t.Context()))
			} else if lock.ClassOf(err) == lock.Other {
				t.Errorf("%v has no specific kind", err)
			}
			return err
		})
	})
	if !slices.ContainsFunc(promoted, fired) {
		t.Error("the new primary was not reached through its proxy")
	}
}

// fired reports whether the proxy has injected the fault.
func fired(cut <-chan struct{}) bool {
	select {
	case <-cut:
		return true
	default:
		return false
	}
}
