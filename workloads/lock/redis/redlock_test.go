package redis_test

import (
	"context"
	"errors"
	"fmt"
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
	raw     []*goredis.Client
	clients []*redis.Client
}

func startRedlockNodes(t *testing.T, n int, config redis.Config) *redlockNodes {
	t.Helper()
	s := &redlockNodes{Stack: processtest.Start(t, env.Spec{NoRedis: true, RedlockNodes: n})}
	for _, addr := range s.RedlockNodes {
		config.Primary, config.PoolSize = addr, 4
		client := open(t, config)
		noError(t, client.LoadScripts(t.Context()))
		s.raw, s.clients = append(s.raw, rawClient(t, addr)), append(s.clients, client)
	}
	return s
}

func (s *redlockNodes) redlock(t *testing.T, options redis.RedlockOptions) *redis.Redlock {
	t.Helper()
	return must(redis.NewRedlock(s.clients, options))(t)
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

// awaitReleased waits until none of the nodes has key. With FailFast, Unlock returns
// before the slowest has replied.
func (s *redlockNodes) awaitReleased(t *testing.T, key string, numbers ...int) {
	t.Helper()
	eventually(t, "no node has the lock", func() bool { return s.nodesWithKey(t, key, numbers...) == nil })
}

// setForeignLock writes another client's lock on the given nodes.
func (s *redlockNodes) setForeignLock(t *testing.T, key string, numbers ...int) {
	t.Helper()
	for _, n := range numbers {
		noError(t, s.raw[n-1].Set(t.Context(), key, "another", 0).Err())
	}
}

func forEachRedlock(t *testing.T, s *redlockNodes, test func(t *testing.T, locker *redis.Redlock, key string)) {
	for _, failFast := range []bool{false, true} {
		t.Run(fmt.Sprintf("fail-fast=%v", failFast), func(t *testing.T) {
			test(t, s.redlock(t, redis.RedlockOptions{FailFast: failFast}), prefix+t.Name())
		})
	}
}

// wantNoQuorum checks that err is an ErrNoQuorum that lists the unreachable nodes.
func (s *redlockNodes) wantNoQuorum(t *testing.T, err error, unreachable ...int) {
	t.Helper()
	if !errors.Is(err, redis.ErrNoQuorum) || errors.Is(err, lock.ErrHeld) || lock.Kind(err) != "redlock-no-quorum" {
		t.Errorf("got %v (%s), want ErrNoQuorum", err, lock.Kind(err))
		return
	}
	_, names, _ := strings.Cut(err.Error(), "no reply from ")
	names, _, _ = strings.Cut(names, ": ")
	var want []string
	for _, n := range unreachable {
		want = append(want, s.RedlockNodes[n-1])
	}
	if all := strings.Join(want, ", "); !strings.HasPrefix(all, names) || names == "" {
		t.Errorf("%v names %q, want %q", err, names, all)
	}
}

func TestRedlock(t *testing.T) {
	s := startRedlockNodes(t, 5, redis.Config{})
	forEachRedlock(t, s, func(t *testing.T, locker *redis.Redlock, key string) {
		lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		eventually(t, "all nodes have the lock", func() bool { return len(s.nodesWithKey(t, key, 1, 2, 3, 4, 5)) == 5 })
		for _, raw := range s.raw {
			if ttl := must(raw.PTTL(t.Context(), key).Result())(t); ttl <= 0 || ttl > 30*time.Second {
				t.Errorf("TTL of %v, want up to 30s", ttl)
			}
		}
		if lease.Token() != 0 || lease.Alive() != nil {
			t.Errorf("token %d, alive %v; want 0, nil", lease.Token(), lease.Alive())
		}
		// Another key, because with FailFast a refused attempt's last SET may arrive after the release.
		s.setForeignLock(t, key+":foreign", 1, 2, 3, 4, 5)
		if _, err := locker.TryLock(t.Context(), key+":foreign", 30*time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("lock of another client: %v, want ErrHeld", err)
		}
		if _, err := s.redlock(t, redis.RedlockOptions{}).TryLock(t.Context(), key, 30*time.Second); err != lock.ErrHeld {
			t.Errorf("second lock: %v, want ErrHeld", err)
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Errorf("unlock: %v", err)
		}
		s.awaitReleased(t, key, 1, 2, 3, 4, 5)
		if err := lease.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) {
			t.Errorf("second unlock: %v, want ErrLost", err)
		}
	})
	for i, raw := range s.raw {
		info := env.ParseInfo(must(raw.Info(t.Context(), "everything").Result())(t))
		if info["total_error_replies"] != "0" || info["cmdstat_pexpire"] != "" {
			t.Errorf("node %d: %s error replies, PEXPIRE %q; want neither",
				i+1, info["total_error_replies"], info["cmdstat_pexpire"])
		}
	}
}

func TestRedlock_InvalidInput(t *testing.T) {
	s := startRedlockNodes(t, 4, redis.Config{})
	for _, c := range []struct {
		clients []*redis.Client
		want    string
	}{
		{nil, "redlock on 0 nodes: a quorum needs 3 or more"},
		{s.clients[:1], "redlock on 1 node is setnx: give 3 nodes or more, or use setnx"},
		{s.clients[:2], "redlock on 2 nodes: a quorum needs 3 or more"},
		{s.clients, "redlock on 4 nodes: an even number tolerates no more failures than 3; use an odd number"},
		{[]*redis.Client{s.clients[0], s.clients[1], s.clients[0]},
			"redlock: node " + s.RedlockNodes[0] + " is given twice, and would count twice"},
	} {
		_, err := redis.NewRedlock(c.clients, redis.RedlockOptions{})
		wantError(t, err, "%s", c.want)
	}
	locker := must(redis.NewRedlock(s.clients[:3], redis.RedlockOptions{}))(t)
	_, err := locker.TryLock(t.Context(), prefix+t.Name(), time.Millisecond-1)
	wantError(t, err, "...TTL of 999.999µs is below...")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := locker.TryLock(ctx, prefix+t.Name(), time.Second); lock.Kind(err) != "canceled" {
		t.Errorf("got %v (%s), want canceled", err, lock.Kind(err))
	}
	if has := s.nodesWithKey(t, prefix+t.Name(), 1, 2, 3); has != nil {
		t.Errorf("nodes %v have a lock that was refused", has)
	}
}

func TestRedlock_MinorityDown(t *testing.T) {
	s := startRedlockNodes(t, 5, redis.Config{})
	s.inject(t, s.Faults.Kill, 2, 5)
	forEachRedlock(t, s, func(t *testing.T, locker *redis.Redlock, key string) {
		lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		if _, err := locker.TryLock(t.Context(), key, 30*time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("second lock: %v, want ErrHeld", err)
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Errorf("unlock: %v", err)
		}
		s.awaitReleased(t, key, 1, 3, 4)
	})
}

// A missing quorum is never reported as ErrHeld.
func TestRedlock_NoQuorum(t *testing.T) {
	s := startRedlockNodes(t, 5, redis.Config{})
	held := s.redlock(t, redis.RedlockOptions{})
	lease := must(held.TryLock(t.Context(), prefix+"held", 30*time.Second))(t)
	s.inject(t, s.Faults.Kill, 1, 3, 4)
	forEachRedlock(t, s, func(t *testing.T, locker *redis.Redlock, key string) {
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		s.wantNoQuorum(t, err, 1, 3, 4)
		s.awaitReleased(t, key, 2, 5)
		s.setForeignLock(t, key, 2, 5)
		_, err = locker.TryLock(t.Context(), key, 30*time.Second)
		s.wantNoQuorum(t, err, 1, 3, 4)
	})
	s.wantNoQuorum(t, lease.Unlock(t.Context()), 1, 3, 4)
	s.awaitReleased(t, prefix+"held", 2, 5)
}

// Paused nodes time out after 5 % of the TTL.
func TestRedlock_NodeTimeout(t *testing.T) {
	t.Parallel()
	s := startRedlockNodes(t, 5, redis.Config{ResolveTimeout: 200 * time.Millisecond})
	s.inject(t, s.Faults.Pause, 2, 4, 5)
	t.Cleanup(func() { s.inject(t, s.Faults.Resume, 2, 4, 5) })
	forEachRedlock(t, s, func(t *testing.T, locker *redis.Redlock, key string) {
		_, err := locker.TryLock(t.Context(), key, 4*time.Second)
		s.wantNoQuorum(t, err, 2, 4, 5)
		s.awaitReleased(t, key, 1, 3)
	})
}

// The deadline expires while paused nodes are awaited. redsync then does not release the
// nodes that granted the lock.
func TestRedlock_RollbackAfterDeadline(t *testing.T) {
	t.Parallel()
	s := startRedlockNodes(t, 5, redis.Config{ResolveTimeout: 200 * time.Millisecond})
	s.inject(t, s.Faults.Pause, 2, 4, 5)
	const deadline = 500 * time.Millisecond // the running nodes must reply within it
	resumed := false
	resume := func() {
		if !resumed {
			resumed = true
			s.inject(t, s.Faults.Resume, 2, 4, 5)
		}
	}
	t.Cleanup(resume)
	forEachRedlock(t, s, func(t *testing.T, locker *redis.Redlock, key string) {
		ctx, cancel := context.WithTimeout(t.Context(), deadline)
		defer cancel()
		_, err := locker.TryLock(ctx, key, time.Hour)
		s.wantNoQuorum(t, err, 2, 4, 5)
		s.awaitReleased(t, key, 1, 3)
	})
	// With only a minority paused, the error is a timeout.
	resume()
	s.inject(t, s.Faults.Pause, 1)
	t.Cleanup(func() { s.inject(t, s.Faults.Resume, 1) })
	locker, key := s.redlock(t, redis.RedlockOptions{}), prefix+t.Name()
	s.setForeignLock(t, key, 2, 3)
	ctx, cancel := context.WithTimeout(t.Context(), deadline)
	defer cancel()
	_, err := locker.TryLock(ctx, key, time.Hour)
	if kind := lock.Kind(err); kind != "redis-timeout" || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("got %v (%s), want redis-timeout", err, kind)
	}
	s.awaitReleased(t, key, 4, 5)
	if has := s.nodesWithKey(t, key, 2, 3); len(has) != 2 {
		t.Errorf("the foreign lock is on nodes %v, want 2 and 3", has)
	}
}

func TestRedlock_UnlockAfterExpiry(t *testing.T) {
	s := startRedlockNodes(t, 3, redis.Config{})
	forEachRedlock(t, s, func(t *testing.T, locker *redis.Redlock, key string) {
		first := must(locker.TryLock(t.Context(), key, 10*time.Second))(t)
		for _, raw := range s.raw { // simulate expiry
			noError(t, raw.PExpire(t.Context(), key, time.Millisecond).Err())
		}
		s.awaitReleased(t, key, 1, 2, 3)
		second := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		if err := first.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) || lock.Kind(err) != "lost" {
			t.Errorf("unlock of the expired lock: %v, want ErrLost", err)
		}
		if has := s.nodesWithKey(t, key, 1, 2, 3); len(has) < 2 {
			t.Errorf("the second lock is on nodes %v, want a quorum", has)
		}
		if err := second.Unlock(t.Context()); err != nil {
			t.Errorf("unlock by the other: %v", err)
		}
	})
}

// Redlock's known weakness: a node that restarts empty grants the lock again, so two
// clients each have a quorum.
func TestRedlock_DoubleGrantAfterEmptyRestart(t *testing.T) {
	s := startRedlockNodes(t, 5, redis.Config{})
	locker, key := s.redlock(t, redis.RedlockOptions{}), prefix+t.Name()
	s.inject(t, s.Faults.Kill, 4, 5)
	first := must(locker.TryLock(t.Context(), key, time.Hour))(t)
	s.restart(t, 4, 5)
	if _, err := locker.TryLock(t.Context(), key, time.Hour); !errors.Is(err, lock.ErrHeld) {
		t.Fatalf("before the restart: %v, want ErrHeld", err)
	}
	s.inject(t, s.Faults.Kill, 3)
	s.restart(t, 3)
	second, err := locker.TryLock(t.Context(), key, time.Hour)
	if err != nil {
		t.Fatalf("after the restart: %v, want a grant", err)
	}
	if err := first.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) {
		t.Errorf("the first holder's unlock: %v, want ErrLost", err)
	}
	if err := second.Unlock(t.Context()); err != nil {
		t.Errorf("the second holder's unlock: %v", err)
	}
}

// Mutual exclusion holds under contention, and partial grants are rolled back.
func TestRedlock_Contention(t *testing.T) {
	s := startRedlockNodes(t, 3, redis.Config{})
	locker, key := lock.Retry(s.redlock(t, redis.RedlockOptions{}), testTimeout), prefix+t.Name()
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
	s.awaitReleased(t, key, 1, 2, 3)
}
