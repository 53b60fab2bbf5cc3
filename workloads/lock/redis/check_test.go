package redis_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// wantError checks that err has exactly the formatted message. "..." stands for any text
// within the line: the wording of Redis and go-redis differs between versions.
func wantError(t *testing.T, err error, format string, args ...any) {
	t.Helper()
	want := fmt.Sprintf(format, args...)
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$")
	if err == nil || !pattern.MatchString(err.Error()) {
		t.Errorf("error:\ngot  %v\nwant %s", err, want)
	}
}

const (
	tooFewReplicas = "too few replicas are online: %s needs %d, and %s has %d; start more"
	noPermission   = "user app has no permission to run %s on %s; try ACL SETUSER app %s"
)

func TestCheck_Replicas(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{Replicas: 1})
	primary := open(t, redis.Config{Primary: s.Redis.Primary, PoolSize: 2})
	needs := redis.Requirements{Path: "setnx-wait", Replicas: 1, Prefix: prefix}
	if err := redis.Check(t.Context(), primary, needs); err != nil {
		t.Error(err)
	}
	needs.Replicas = 3
	wantError(t, redis.Check(t.Context(), primary, needs), tooFewReplicas, "setnx-wait", 3, s.Redis.Primary, 1)
	if keys := must(s.raw.Keys(t.Context(), "*").Result())(t); len(keys) != 0 {
		t.Errorf("left keys %q", keys)
	}

	replica := open(t, redis.Config{Primary: s.Redis.Replicas[0], PoolSize: 2})
	wantError(t, redis.Check(t.Context(), replica, redis.Requirements{Path: "setnx", Prefix: prefix}),
		"%s is a replica of %s, and locks are taken on the primary; give that address, or the Sentinels'",
		s.Redis.Replicas[0], s.Redis.Primary)

	noError(t, s.Faults.Kill("replica-1"))
	needs.Replicas = 1
	eventually(t, "the primary has noticed", func() bool { return redis.Check(t.Context(), primary, needs) != nil })
	wantError(t, redis.Check(t.Context(), primary, needs), tooFewReplicas, "setnx-wait", 1, s.Redis.Primary, 0)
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
			t.Errorf("%s: got error %v, want denied = %v", rules, err, denied)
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
	t.Parallel()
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
	wantAuthError(t, redis.Config{Primary: addr, Password: "wrong"}, "cannot use redis at "+addr+": WRONGPASS ...")
	client := open(t, redis.Config{Primary: addr, Password: "right", PoolSize: 1})
	if err := redis.Check(t.Context(), client, redis.Requirements{Path: "setnx", Prefix: prefix}); err != nil {
		t.Error(err)
	}
}
