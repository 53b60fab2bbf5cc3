package redis_test

import (
	"errors"
	"strconv"
	"syscall"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestWaitAOF(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		addr := processtest.RedisOf(t, v)
		s := &server{raw: rawClient(t, addr)}
		client := open(t, redis.Config{Redis: env.Redis{Primary: addr}, PoolSize: 1})
		err := redis.Check(t.Context(), client, needsAOF)
		if sent := s.infoField(t, "cmdstat_set"); sent != "" {
			t.Errorf("Check sent SET to a server that cannot be used: %s", sent)
		}
		if !s.since72(t) {
			wantError(t, err, "WAITAOF needs Redis 7.2 or later; %s is %s; "+
				"try a newer one (--redis-server), or --paths without waitaof", addr, s.infoField(t, "redis_version"))
			return
		}
		wantError(t, err, "waitaof waits for an append-only file, and %s has none: it needs appendonly yes; "+
			"try CONFIG SET appendonly yes", addr)
		// If AOF is disabled in mid-run, the SET before WAITAOF has already executed.
		s.failsWith("redis-error")(t, waitAOF(t, client, waitTimeout), prefix)

		t.Run("Check", func(t *testing.T) { testCheckAOF(t, v) })
		s = startPair(t, v, "appendonly yes", "appendfsync always")
		t.Run("MinimalACL", s.testAOFMinimalACL)
		t.Run("ReplicaStopped", s.testAOFReplicaStopped)
		t.Run("Everysec", startPair(t, v, "appendonly yes", "appendfsync everysec").testAOFEverysec)
	})
}

var needsAOF = redis.Requirements{Path: "waitaof", WaitAOF: true, Replicas: 1, Prefix: prefix}

func waitAOF(t *testing.T, client *redis.Client, timeout time.Duration) lock.Locker {
	return must(redis.NewWaitAOF(client, redis.WaitOptions{Replicas: 1, Timeout: timeout}))(t)
}

func testCheckAOF(t *testing.T, v processtest.Version) {
	addr := processtest.RedisOf(t, v, "appendonly yes", `rename-command WAITAOF ""`)
	wantError(t, redis.Check(t.Context(), open(t, redis.Config{Redis: env.Redis{Primary: addr}}), needsAOF),
		"waitaof needs WAITAOF, which %s lacks (unknown command)", addr)
	addr = processtest.RedisOf(t, v, "appendonly yes")
	wantError(t, redis.Check(t.Context(), open(t, redis.Config{Redis: env.Redis{Primary: addr}}), needsAOF),
		tooFewReplicas, "waitaof", 1, addr, 0)
}

func (s *server) testAOFMinimalACL(t *testing.T) {
	rules := "~lockcost:* " + minimalACL + " -incr -wait"
	client := must(s.openAs(t, rules+" +waitaof"))(t)
	noError(t, prepareAndCheck(t, client, needsAOF))
	wantExclusive(t, waitAOF(t, client, waitTimeout), prefix)
	if n := must(s.raw.DBSize(t.Context()).Result())(t); n != 0 {
		t.Errorf("%d keys are left", n)
	}
	client = must(s.openAs(t, rules))(t)
	wantError(t, prepareAndCheck(t, client, needsAOF), noPermission, "WAITAOF", s.Redis.Primary, "+waitaof")
}

func (s *server) testAOFReplicaStopped(t *testing.T) {
	replica := &server{raw: rawClient(t, s.Redis.Replicas[0])}
	pid := must(strconv.Atoi(replica.infoField(t, "process_id")))(t)
	noError(t, syscall.Kill(pid, syscall.SIGSTOP))
	t.Cleanup(func() { _ = syscall.Kill(pid, syscall.SIGCONT) })
	client := open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Primary}, PoolSize: 2})
	locker := waitAOF(t, client, 20*time.Millisecond)
	for range 3 {
		_, err := locker.TryLock(t.Context(), prefix, 30*time.Second)
		s.wantGone(t, prefix, err, "unreplicated")
		wantError(t, err, "...1 of 1 primaries and 0 of 1 replicas...")
	}
	s.wantHeldFirst(t, locker, prefix)
	s.wantTimeout(t, waitAOF(t, client, waitTimeout), prefix+"deadline")
}

// With appendfsync everysec, a lock waits for the next periodic fsync.
func (s *server) testAOFEverysec(t *testing.T) {
	client := open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Primary}, PoolSize: 2})
	wantLock(t, waitAOF(t, client, waitTimeout), prefix, "")
	eventually(t, "a lock is not on disk within 1ms", func() bool {
		_, err := waitAOF(t, client, time.Millisecond).TryLock(t.Context(), prefix, time.Millisecond)
		return errors.Is(err, lock.ErrUnreplicated)
	})
}
