package redis_test

import (
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// wantError checks that err is a single line containing all substrings.
func wantError(t *testing.T, err error, substrings ...string) {
	t.Helper()
	if err == nil {
		t.Errorf("got nil, want an error containing %q", substrings)
		return
	}
	for _, substring := range substrings {
		if !strings.Contains(err.Error(), substring) {
			t.Errorf("got %q, want it to contain %q", err, substring)
		}
	}
	if strings.Contains(err.Error(), "\n") {
		t.Errorf("got %q, want a single line", err)
	}
}

func TestCheck_Replicas(t *testing.T) {
	s := start(t, env.Spec{Replicas: 1})
	primary := open(t, redis.Config{Primary: s.Redis.Primary, PoolSize: 2})
	needs := redis.Requirements{Path: "setnx-wait", Replicas: 1, Prefix: prefix}
	if err := redis.Check(t.Context(), primary, needs); err != nil {
		t.Error(err)
	}
	needs.Replicas = 3
	wantError(t, redis.Check(t.Context(), primary, needs),
		"setnx-wait needs 3", s.Redis.Primary+" has 1", "start more")
	if keys := must(s.raw.Keys(t.Context(), "*").Result())(t); len(keys) != 0 {
		t.Errorf("left keys %q", keys)
	}

	replica := open(t, redis.Config{Primary: s.Redis.Replicas[0], PoolSize: 2})
	wantError(t, redis.Check(t.Context(), replica, redis.Requirements{Path: "setnx", Prefix: prefix}),
		s.Redis.Replicas[0]+" is a replica of "+s.Redis.Primary)

	noError(t, s.Faults.Kill("replica-1"))
	needs.Replicas = 1
	eventually(t, "the primary has noticed", func() bool { return redis.Check(t.Context(), primary, needs) != nil })
	wantError(t, redis.Check(t.Context(), primary, needs),
		"setnx-wait needs 1", s.Redis.Primary+" has 0", "start more")
}

func commandArgs(s string) []any {
	var all []any
	for field := range strings.FieldsSeq(s) {
		all = append(all, field)
	}
	return all
}

// Whichever commands the ACL denies, Check leaves no key without a TTL.
func TestCheck_NoPersistentKeys(t *testing.T) {
	s := start(t, env.Spec{})
	for _, rules := range []string{
		"+@all", "+@all -set", "+@all -pexpire -del -unlink", "+@all -set -pexpire -del -unlink",
		"+@all -@scripting -del -unlink",
	} {
		client := must(s.openAs(t, "~* "+rules))(t)
		err := redis.Check(t.Context(), client, redis.Requirements{Path: "fencing", Tokens: true, Prefix: prefix})
		if denied := strings.Contains(rules, "-"); denied != (err != nil) {
			t.Errorf("%s: %v", rules, err)
		}
		for _, key := range must(s.raw.Keys(t.Context(), "*").Result())(t) {
			if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl == -1 { // none
				t.Errorf("%s: %s has no TTL", rules, key)
			}
		}
		noError(t, s.raw.FlushAll(t.Context()).Err())
	}
}

func TestCheck_NoPersistentKeysAfterDisconnect(t *testing.T) {
	s := start(t, env.Spec{})
	for n := range 4 {
		client := s.open(t, redis.Config{PoolSize: 1})
		s.proxy.CutReply(n + 1)
		err := redis.Check(t.Context(), client, redis.Requirements{Path: "fencing", Tokens: true, Prefix: prefix})
		s.proxy.Heal()
		t.Logf("reply %d lost: %v", n+1, err)
		for _, key := range must(s.raw.Keys(t.Context(), "*").Result())(t) {
			if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl == -1 {
				t.Errorf("reply %d lost: %s has no TTL", n+1, key)
			}
		}
	}
}

// If WAIT is denied in mid-run, the SET before it has already executed.
func TestWait_RollbackOnNOPERM(t *testing.T) {
	s := startWithReplica(t)
	client := must(s.openAs(t, "~* +@all -wait"))(t)
	forEachWait(t, client, func(t *testing.T, locker lock.Locker, key string) {
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		if kind := lock.Kind(err); kind != "redis-noperm" {
			t.Errorf("got %v (%s), want redis-noperm", err, kind)
		}
		if s.exists(t, key) {
			t.Error("key still exists")
		}
	})
}

func TestOpen_WrongPassword(t *testing.T) {
	addr := processtest.Redis(t, "requirepass right")
	wantOpenError(t, redis.Config{Primary: addr, Password: "wrong"}, "redis-noauth")
	client := open(t, redis.Config{Primary: addr, Password: "right", PoolSize: 1})
	if err := redis.Check(t.Context(), client, redis.Requirements{Path: "setnx", Prefix: prefix}); err != nil {
		t.Error(err)
	}
}
