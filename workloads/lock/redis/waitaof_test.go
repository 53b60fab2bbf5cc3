package redis_test

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// forEachWithWaitAOF runs test on the servers that have WAITAOF.
func forEachWithWaitAOF(t *testing.T, test func(t *testing.T, v processtest.Version)) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		if v == processtest.Installed {
			addr := processtest.RedisOf(t, v)
			s := &server{raw: rawClient(t, addr)}
			if version := s.infoField(t, "redis_version"); !versionAtLeast(t, version, 7, 2) {
				t.Logf("%s is %s, without WAITAOF", v.Name, version)
				return
			}
		}
		test(t, v)
	})
}

// startAOFPair starts a primary and a replica with append-only files.
func startAOFPair(t *testing.T, v processtest.Version, fsync string) (s *server, replica *server) {
	t.Helper()
	s = startPair(t, v, "appendonly yes", "appendfsync "+fsync)
	return s, &server{raw: rawClient(t, s.Redis.Replicas[0])}
}

// stop sends SIGSTOP to the server and resumes it when the test ends.
func (s *server) stop(t *testing.T) {
	t.Helper()
	pid := must(strconv.Atoi(s.infoField(t, "process_id")))(t)
	noError(t, syscall.Kill(pid, syscall.SIGSTOP))
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
}

var allDisks = redis.WaitAOFOptions{Local: 1, Replicas: 1, Timeout: waitTimeout}

func TestWaitAOF_MinimalACL(t *testing.T) {
	forEachWithWaitAOF(t, func(t *testing.T, v processtest.Version) {
		s, _ := startAOFPair(t, v, "always")
		needs := redis.Requirements{Path: "waitaof", WaitAOF: true, Replicas: 1, Prefix: prefix}
		own := strings.ReplaceAll(minimalACL, "+wait", "+waitaof")
		client := must(s.openAs(t, "~lockcost:* "+strings.ReplaceAll(own, "+incr ", "")))(t)
		noError(t, prepareAndCheck(t, client, needs))
		locker, key := must(redis.NewWaitAOF(client, allDisks))(t), prefix+t.Name()
		lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		if _, err := locker.TryLock(t.Context(), key, time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("second lock: %v, want ErrHeld", err)
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		if n := must(s.raw.DBSize(t.Context()).Result())(t); n != 0 {
			t.Errorf("%d keys are left", n)
		}
		client = must(s.openAs(t, "~lockcost:* "+strings.ReplaceAll(own, "+waitaof", "")))(t)
		wantError(t, prepareAndCheck(t, client, needs), noPermission, "WAITAOF", s.Redis.Primary, "+waitaof")
	})
}

func TestWaitAOF_ReplicaStopped(t *testing.T) {
	forEachWithWaitAOF(t, func(t *testing.T, v processtest.Version) {
		s, replica := startAOFPair(t, v, "always")
		client := open(t, redis.Config{Primary: s.Redis.Primary, PoolSize: 2})
		replica.stop(t)
		options := redis.WaitAOFOptions{Local: 1, Replicas: 1, Timeout: 20 * time.Millisecond}
		locker, key := must(redis.NewWaitAOF(client, options))(t), prefix+t.Name()
		for range 3 {
			_, err := locker.TryLock(t.Context(), key, 30*time.Second)
			s.wantRolledBack(t, err, key)
			if err == nil || !strings.Contains(err.Error(), "1 of 1 primaries and 0 of 1 replicas") {
				t.Errorf("got %v, want the fsync counts", err)
			}
		}
		s.raw.Set(t.Context(), key, "another", 0)
		if _, err := locker.TryLock(t.Context(), key, time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("got %v, want ErrHeld", err)
		}
		localOnly := must(redis.NewWaitAOF(client, redis.WaitAOFOptions{Local: 1, Timeout: waitTimeout}))(t)
		if _, err := localOnly.TryLock(t.Context(), key+"alone", time.Second); err != nil {
			t.Errorf("local fsync only: %v", err)
		}
	})
}

// With appendfsync everysec, every lock waits for the next periodic fsync.
func TestWaitAOF_Everysec(t *testing.T) {
	forEachWithWaitAOF(t, func(t *testing.T, v processtest.Version) {
		s, _ := startAOFPair(t, v, "everysec")
		client := open(t, redis.Config{Primary: s.Redis.Primary, PoolSize: 2})
		locker := must(redis.NewWaitAOF(client, allDisks))(t)
		var elapsed []time.Duration
		for i := range 4 {
			start := time.Now()
			must(locker.TryLock(t.Context(), fmt.Sprint(prefix, i), 30*time.Second))(t)
			elapsed = append(elapsed, time.Since(start).Round(time.Millisecond))
		}
		t.Logf("appendfsync everysec: %v", elapsed)
		shortTimeout := must(redis.NewWaitAOF(client, redis.WaitAOFOptions{Local: 1, Timeout: time.Millisecond}))(t)
		unreplicated := 0
		for i := range 10 {
			key := fmt.Sprint(prefix, "short", i)
			if _, err := shortTimeout.TryLock(t.Context(), key, 30*time.Second); errors.Is(err, lock.ErrUnreplicated) {
				unreplicated++
				if s.exists(t, key) {
					t.Error("key still exists")
				}
			}
		}
		t.Logf("of 10 locks that waited 1ms %d were not on disk", unreplicated)
		// Valkey 8.1 acknowledges before the fsync; see NewWaitAOF.
		if v.Name != "valkey-8" && unreplicated == 0 {
			t.Error("all locks were fsynced within 1ms, want some ErrUnreplicated")
		}
	})
}

func TestCheck_WaitAOFUnsupported(t *testing.T) {
	needs := redis.Requirements{Path: "waitaof", WaitAOF: true, Prefix: prefix}
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		addr := processtest.RedisOf(t, v)
		s := &server{raw: rawClient(t, addr)}
		client := open(t, redis.Config{Primary: addr, PoolSize: 1})
		err := redis.Check(t.Context(), client, needs)
		if version := s.infoField(t, "redis_version"); !versionAtLeast(t, version, 7, 2) {
			wantError(t, err, "WAITAOF needs Redis 7.2 or later; %s is %s; "+
				"try a newer one (--redis-server), or --paths without waitaof", addr, version)
		} else {
			wantError(t, err, "waitaof waits for an append-only file, and %s has none: it needs appendonly yes; "+
				"try CONFIG SET appendonly yes", addr)
		}
		if sent := s.infoField(t, "cmdstat_set"); sent != "" {
			t.Errorf("SET was sent before: %s", sent)
		}
	})
	forEachWithWaitAOF(t, func(t *testing.T, v processtest.Version) {
		addr := processtest.RedisOf(t, v, "appendonly yes", `rename-command WAITAOF ""`)
		client := open(t, redis.Config{Primary: addr, PoolSize: 1})
		wantError(t, redis.Check(t.Context(), client, needs), "waitaof needs WAITAOF, which %s lacks (unknown command)", addr)
		addr = processtest.RedisOf(t, v, "appendonly yes")
		client = open(t, redis.Config{Primary: addr, PoolSize: 1})
		needs := needs
		needs.Replicas = 1
		wantError(t, redis.Check(t.Context(), client, needs), tooFewReplicas, "waitaof", 1, addr, 0)
	})
}

// If AOF is disabled in mid-run, the SET before WAITAOF has already executed.
func TestWaitAOF_RollbackOnError(t *testing.T) {
	forEachWithWaitAOF(t, func(t *testing.T, v processtest.Version) {
		addr := processtest.RedisOf(t, v)
		s := &server{raw: rawClient(t, addr)}
		client := open(t, redis.Config{Primary: addr, PoolSize: 1})
		locker, key := must(redis.NewWaitAOF(client, redis.WaitAOFOptions{Local: 1, Timeout: waitTimeout}))(t),
			prefix+t.Name()
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		if kind := lock.Kind(err); kind != "redis-error" {
			t.Errorf("got %v (%s), want redis-error", err, kind)
		}
		if s.exists(t, key) {
			t.Error("key still exists")
		}
	})
}

func TestWaitAOF_RollbackAfterDeadline(t *testing.T) {
	forEachWithWaitAOF(t, func(t *testing.T, v processtest.Version) {
		s, replica := startAOFPair(t, v, "always")
		client := open(t, redis.Config{Primary: s.Redis.Primary, PoolSize: 2})
		replica.stop(t)
		s.wantTimeout(t, must(redis.NewWaitAOF(client, allDisks))(t))
	})
}

func TestWaitAOF_InvalidOptions(t *testing.T) {
	client := open(t, redis.Config{Primary: processtest.Redis(t), PoolSize: 1, ReadTimeout: time.Second})
	for want, options := range map[string]redis.WaitAOFOptions{
		"local and replicas must not both be 0": {Timeout: 10 * time.Millisecond},
		"local is 2":                            {Local: 2, Timeout: 10 * time.Millisecond},
		"replicas is -1":                        {Local: 1, Replicas: -1, Timeout: 10 * time.Millisecond},
		"WAITAOF timeout is 0s":                 {Local: 1},
		"WAITAOF timeout is 999.999µs":          {Local: 1, Timeout: time.Millisecond - 1},
		"read timeout 1s":                       {Local: 1, Timeout: time.Second},
	} {
		_, err := redis.NewWaitAOF(client, options)
		wantError(t, err, "waitaof: %s...", want)
	}
}
