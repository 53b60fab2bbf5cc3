package redis_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/pool"
)

// redlockNodes is a set of standalone Redis servers.
type redlockNodes struct {
	*env.Stack
	raw    []*goredis.Client
	locker *redis.Redlock
}

func startRedlockNodes(t *testing.T, n int, config redis.Config) *redlockNodes {
	t.Helper()
	s := &redlockNodes{Stack: processtest.Start(t, env.Spec{NoRedis: true, RedlockNodes: n})}
	var clients []*redis.Client
	for _, addr := range s.RedlockNodes {
		config.Primary, config.PoolSize = addr, 4
		client := open(t, config)
		noError(t, client.LoadScripts(t.Context()))
		s.raw, clients = append(s.raw, rawClient(t, addr)), append(clients, client)
	}
	s.locker = must(redis.NewRedlock(clients))(t)
	return s
}

// inject applies fault to the given nodes, numbered from 1.
func (s *redlockNodes) inject(t *testing.T, fault func(string) error, numbers ...int) {
	t.Helper()
	for _, n := range numbers {
		noError(t, fault(fmt.Sprintf("redlock-%d", n)))
	}
}

func (s *redlockNodes) restart(t *testing.T, numbers ...int) {
	t.Helper()
	s.inject(t, func(node string) error {
		_, err := s.Faults.Restart(t.Context(), node)
		return err
	}, numbers...)
}

// nodesWithKey returns those of the given nodes that have key.
func (s *redlockNodes) nodesWithKey(t *testing.T, key string, numbers ...int) (has []int) {
	t.Helper()
	for _, n := range numbers {
		if must(s.raw[n-1].Exists(t.Context(), key).Result())(t) == 1 {
			has = append(has, n)
		}
	}
	return has
}

func (s *redlockNodes) wantReleased(t *testing.T, key string, numbers ...int) {
	t.Helper()
	if has := s.nodesWithKey(t, key, numbers...); has != nil {
		t.Errorf("nodes %v have the lock, want none", has)
	}
}

// setForeignLock writes another client's lock on the given nodes.
func (s *redlockNodes) setForeignLock(t *testing.T, key string, numbers ...int) {
	t.Helper()
	for _, n := range numbers {
		noError(t, s.raw[n-1].Set(t.Context(), key, "another", 0).Err())
	}
}

// wantNoQuorum checks that err is an ErrNoQuorum that lists the unreachable nodes.
func (s *redlockNodes) wantNoQuorum(t *testing.T, err error, unreachable ...int) {
	t.Helper()
	var names []string
	for _, n := range unreachable {
		names = append(names, s.RedlockNodes[n-1])
	}
	wantKind(t, err, "redlock-no-quorum")
	wantError(t, err, "...no reply from %s: ...", strings.Join(names, ", "))
}

func TestRedlock(t *testing.T) {
	s, key := startRedlockNodes(t, 5, redis.Config{}), prefix
	lease := must(s.locker.TryLock(t.Context(), key, 30*time.Second))(t)
	for _, raw := range s.raw {
		if ttl := must(raw.PTTL(t.Context(), key).Result())(t); ttl <= 0 || ttl > 30*time.Second {
			t.Errorf("TTL of %v, want up to 30s", ttl)
		}
	}
	if lease.Token() != 0 || lease.Alive() != nil {
		t.Errorf("token %d, alive %v; want 0, nil", lease.Token(), lease.Alive())
	}
	wantLock(t, s.locker, key, "held")
	noError(t, lease.Unlock(t.Context()))
	s.wantReleased(t, key, 1, 2, 3, 4, 5)
	wantKind(t, lease.Unlock(t.Context()), "lost")

	next := must(s.locker.TryLock(t.Context(), key, 30*time.Second))(t)
	wantKind(t, lease.Unlock(t.Context()), "lost")
	noError(t, next.Unlock(t.Context())) // it would be lost if the former holder had deleted it
	for i, raw := range s.raw {
		info := env.ParseInfo(must(raw.Info(t.Context(), "everything").Result())(t))
		if info["total_error_replies"] != "0" || info["cmdstat_pexpire"] != "" {
			t.Errorf("node %d: %s error replies, PEXPIRE %q; want neither",
				i+1, info["total_error_replies"], info["cmdstat_pexpire"])
		}
	}
}

func TestRedlock_InvalidInput(t *testing.T) {
	for _, n := range []int{0, 1, 2, 4} {
		_, err := redis.NewRedlock(make([]*redis.Client, n))
		wantError(t, err, "redlock needs an odd number of nodes, at least 3, and has %d", n)
	}
	s := startRedlockNodes(t, 3, redis.Config{})
	_, err := s.locker.TryLock(t.Context(), prefix, time.Millisecond-1)
	wantError(t, err, "...TTL of 999.999µs is below...")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = s.locker.TryLock(ctx, prefix, time.Second)
	wantKind(t, err, "canceled")
	s.wantReleased(t, prefix, 1, 2, 3)
}

// A minority may be down. A missing quorum is never reported as ErrHeld.
func TestRedlock_NodesDown(t *testing.T) {
	s, key := startRedlockNodes(t, 5, redis.Config{}), prefix
	lease := must(s.locker.TryLock(t.Context(), prefix+"held", 30*time.Second))(t)
	s.inject(t, s.Faults.Kill, 1, 3)
	wantExclusive(t, s.locker, key)
	s.wantReleased(t, key, 2, 4, 5)

	s.inject(t, s.Faults.Kill, 4)
	_, err := s.locker.TryLock(t.Context(), key, 30*time.Second)
	s.wantNoQuorum(t, err, 1, 3, 4)
	s.wantReleased(t, key, 2, 5)
	s.setForeignLock(t, key, 2, 5)
	_, err = s.locker.TryLock(t.Context(), key, 30*time.Second)
	s.wantNoQuorum(t, err, 1, 3, 4)
	s.wantNoQuorum(t, lease.Unlock(t.Context()), 1, 3, 4)
	s.wantReleased(t, prefix+"held", 2, 5)
}

func TestRedlock_NodesPaused(t *testing.T) {
	t.Parallel()
	s := startRedlockNodes(t, 5, redis.Config{ResolveTimeout: 200 * time.Millisecond})
	// If the deadline expires while paused nodes are awaited, redsync does not release the others.
	lockUntilDeadline := func(key string) error {
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond) // running nodes must reply within it
		defer cancel()
		_, err := s.locker.TryLock(ctx, key, time.Hour)
		return err
	}
	s.inject(t, s.Faults.Pause, 2)
	s.setForeignLock(t, "minority", 4, 5)
	wantKind(t, lockUntilDeadline("minority"), "redis-timeout")
	if has := s.nodesWithKey(t, "minority", 1, 3, 4, 5); !slices.Equal(has, []int{4, 5}) {
		t.Errorf("nodes %v have a lock, want only the foreign one on 4 and 5", has)
	}

	s.inject(t, s.Faults.Pause, 4, 5)
	defer s.inject(t, s.Faults.Resume, 2, 4, 5)
	s.wantNoQuorum(t, lockUntilDeadline("majority"), 2, 4, 5)
	s.wantReleased(t, "majority", 1, 3)
	_, err := s.locker.TryLock(t.Context(), "no deadline", 4*time.Second) // nodes time out after 5 % of the TTL
	s.wantNoQuorum(t, err, 2, 4, 5)
	s.wantReleased(t, "no deadline", 1, 3)
}

// Redlock's known weakness: a node that restarts empty grants the lock again, so two
// clients each have a quorum.
func TestRedlock_DoubleGrantAfterEmptyRestart(t *testing.T) {
	s := startRedlockNodes(t, 5, redis.Config{})
	locker, key := s.locker, prefix+t.Name()
	s.inject(t, s.Faults.Kill, 4, 5)
	first := must(locker.TryLock(t.Context(), key, time.Hour))(t)
	s.restart(t, 4, 5)
	wantLock(t, locker, key, "held")
	s.inject(t, s.Faults.Kill, 3)
	s.restart(t, 3)
	second := must(locker.TryLock(t.Context(), key, time.Hour))(t)
	wantKind(t, first.Unlock(t.Context()), "lost")
	noError(t, second.Unlock(t.Context()))
}

// Mutual exclusion holds under contention, and partial grants are rolled back.
func TestRedlock_Contention(t *testing.T) {
	s := startRedlockNodes(t, 3, redis.Config{})
	locker, key := lock.Retry(s.locker, testTimeout), prefix+t.Name()
	var wg sync.WaitGroup
	var holders atomic.Int64
	for range 8 {
		wg.Go(func() {
			ctx := pool.WithTrace(t.Context(), new(pool.Trace)) // one trace per goroutine
			lease, err := locker.TryLock(ctx, key, time.Minute)
			if err != nil {
				t.Error(err)
				return
			}
			if n := holders.Add(1); n != 1 {
				t.Errorf("got %d holders, want 1", n)
			}
			s.nodesWithKey(t, key, 1, 2, 3)
			holders.Add(-1)
			if err := lease.Unlock(ctx); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	s.wantReleased(t, key, 1, 2, 3)
}
