package redis_test

import (
	"fmt"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/redis"
)

const (
	tooFewReplicas = "too few replicas are online: %s needs %d, and %s has %d; start more"
	noPermission   = "user app has no permission to run %s on %s; try ACL SETUSER app %s"
)

func TestCheck_Replicas(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{Replicas: 1})
	primary := open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Primary}, PoolSize: 2})
	needs := redis.Requirements{Path: "setnx-wait", Replicas: 1, Prefix: prefix}
	noError(t, redis.Check(t.Context(), primary, needs))
	needs.Replicas = 3
	wantError(t, redis.Check(t.Context(), primary, needs), tooFewReplicas, "setnx-wait", 3, s.Redis.Primary, 1)
	if keys := must(s.raw.Keys(t.Context(), "*").Result())(t); len(keys) != 0 {
		t.Errorf("left keys %q", keys)
	}

	replica := open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Replicas[0]}, PoolSize: 2})
	wantError(t, redis.Check(t.Context(), replica, redis.Requirements{Path: "setnx", Prefix: prefix}),
		"%s cannot run SET: it is a read-only replica: give its primary's address...", s.Redis.Replicas[0])

	noError(t, s.Faults.Kill("replica-1"))
	needs.Replicas = 1
	eventually(t, "the primary has noticed", func() bool { return redis.Check(t.Context(), primary, needs) != nil })
	wantError(t, redis.Check(t.Context(), primary, needs), tooFewReplicas, "setnx-wait", 1, s.Redis.Primary, 0)
}

func TestCheck_ReplicaIsSynchronizing(t *testing.T) {
	t.Parallel()
	addr := processtest.Redis(t, "repl-diskless-sync yes", "repl-diskless-sync-delay 600")
	processtest.Redis(t, "replicaof "+strings.Replace(addr, ":", " ", 1))
	raw := rawClient(t, addr)
	eventually(t, "the replica has connected", func() bool {
		return strings.Contains(raw.Info(t.Context(), "replication").Val(), "slave0:")
	})
	primary := open(t, redis.Config{Redis: env.Redis{Primary: addr}, PoolSize: 2})
	needs := redis.Requirements{Path: "setnx-wait", Replicas: 1, Prefix: prefix}
	wantError(t, redis.Check(t.Context(), primary, needs),
		"too few replicas are online: setnx-wait needs 1, and %s has 0; a replica is still synchronizing...", addr)

	noError(t, raw.ConfigSet(t.Context(), "min-replicas-to-write", "1").Err())
	wantError(t, redis.Check(t.Context(), primary, needs),
		"%s has fewer replicas online than min-replicas-to-write: a replica is still synchronizing...", addr)
}

func commandArgs(s string) []any {
	var all []any
	for field := range strings.FieldsSeq(s) {
		all = append(all, field)
	}
	return all
}

// Whichever commands the ACL denies and whichever reply is lost, Check leaves no key without a TTL.
func TestCheck_NoPersistentKeys(t *testing.T) {
	s := start(t, env.Spec{})
	needs := redis.Requirements{Path: "fencing", Tokens: true, Prefix: prefix}
	for _, rules := range []string{
		"+@all", "+@all -set", "+@all -pexpire -del -unlink", "+@all -set -pexpire -del -unlink",
		"+@all -@scripting -del -unlink",
	} {
		err := redis.Check(t.Context(), must(s.openAs(t, "~* "+rules))(t), needs)
		if denied := strings.Contains(rules, "-"); denied != (err != nil) {
			t.Errorf("%s: got error %v, want denied = %v", rules, err, denied)
		}
		s.wantOnlyVolatileKeys(t, rules)
	}
	for n := 1; n <= 4; n++ {
		client := s.open(t, redis.Config{PoolSize: 1})
		s.proxy.CutReply(n)
		err := redis.Check(t.Context(), client, needs)
		s.proxy.Heal()
		s.wantOnlyVolatileKeys(t, fmt.Sprintf("reply %d lost (%v)", n, err))
	}
}

// wantOnlyVolatileKeys checks that every key has a TTL, and deletes them.
func (s *server) wantOnlyVolatileKeys(t *testing.T, when string) {
	t.Helper()
	for _, key := range must(s.raw.Keys(t.Context(), "*").Result())(t) {
		if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl == -1 { // none
			t.Errorf("%s: %s has no TTL", when, key)
		}
	}
	noError(t, s.raw.FlushAll(t.Context()).Err())
}
