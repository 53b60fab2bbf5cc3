package redis_test

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/proxy/proxytest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// startProxies puts a proxy in front of every data node.
func startProxies(t *testing.T, s *env.Stack) (natMap map[string]string, proxies map[string]*proxytest.Proxy) {
	t.Helper()
	natMap, proxies = map[string]string{}, map[string]*proxytest.Proxy{}
	for _, addr := range append(s.Redis.Replicas, s.Redis.Primary) {
		l := proxytest.New(t, addr)
		natMap[addr], proxies[addr] = l.Addr(), l
	}
	return natMap, proxies
}

func TestNATMap_DialsProxy(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{Replicas: 1, Sentinels: 3})
	natMap, proxies := startProxies(t, s.Stack)
	for name, config := range map[string]redis.Config{
		"direct":    {Primary: s.Redis.Primary},
		"Sentinels": {Sentinels: s.Redis.Sentinels, MasterName: s.Redis.MasterName},
	} {
		config.NATMap, config.PoolSize = natMap, 2
		client := open(t, config)
		passed := proxies[s.Redis.Primary].CutReply(1)
		locker := redis.NewSetNX(client)
		if _, err := locker.TryLock(t.Context(), prefix+name, time.Second); lock.Kind(err) != "redis-connection" {
			t.Errorf("%s: %v, want redis-connection", name, err)
		}
		if !fired(passed) {
			t.Errorf("%s: the lock's reply did not pass the proxy", name)
		}
	}
}

func TestNATMap_ErrorNamesServer(t *testing.T) {
	s := start(t, env.Spec{})
	natMap, proxies := startProxies(t, s.Stack)
	client := open(t, redis.Config{Primary: s.Redis.Primary, NATMap: natMap, PoolSize: 2})
	proxies[s.Redis.Primary].Close()
	err := client.Fill(t.Context())
	if err == nil || !strings.Contains(err.Error(), "cannot connect to "+s.Redis.Primary) {
		t.Errorf("got %v, want a dial error with the server's address", err)
	}
}

func TestNATMap_SentinelFailover(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("a failover takes seconds")
	}
	s := start(t, env.Spec{Replicas: 2, Sentinels: 3, DownAfter: 500 * time.Millisecond})
	natMap, proxies := startProxies(t, s.Stack)
	client := open(t, redis.Config{Sentinels: s.Redis.Sentinels, MasterName: s.Redis.MasterName,
		NATMap: natMap, PoolSize: 4})
	locker := redis.NewSetNX(client)
	var passed []<-chan struct{}
	for _, addr := range s.Redis.Replicas {
		passed = append(passed, proxies[addr].CutReply(1))
	}
	noError(t, s.Faults.Kill("primary"))
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	for {
		_, err := locker.TryLock(ctx, prefix+"failover", testTimeout)
		if err == nil || errors.Is(err, lock.ErrHeld) {
			break
		}
		if ctx.Err() != nil {
			t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
	if !slices.ContainsFunc(passed, fired) {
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
