package redis_test

import (
	"net"
	"slices"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/redis"
)

// minimalACL is the command list documented in env/README.md.
const minimalACL = "+ping +info +set +setnx +get +del +unlink +pexpire +incr +eval +evalsha +script|load +wait"

// startPair starts a primary and an online replica of version v.
func startPair(t *testing.T, v processtest.Version, settings ...string) *server {
	t.Helper()
	primary := processtest.RedisOf(t, v, append(settings, "repl-diskless-sync-delay 0")...)
	host, port, _ := net.SplitHostPort(primary)
	replica := processtest.RedisOf(t, v, append(settings, "replicaof "+host+" "+port)...)
	s := &server{Stack: &env.Stack{Redis: env.Redis{Primary: primary, Replicas: []string{replica}}},
		raw: rawClient(t, primary)}
	s.awaitReplica(t)
	return s
}

func (s *server) awaitReplica(t *testing.T) {
	t.Helper()
	eventually(t, "the replica is online", func() bool {
		return env.OnlineReplicas(env.ParseInfo(must(s.raw.Info(t.Context()).Result())(t))) == 1
	})
}

// openAs connects as a user with exactly the given ACL rules.
func (s *server) openAs(t *testing.T, rules string) (*redis.Client, error) {
	t.Helper()
	noError(t, s.raw.Do(t.Context(), commandArgs("acl setuser app reset on >secret "+rules)...).Err())
	client, err := redis.Open(t.Context(), redis.Config{
		Redis:    env.Redis{Primary: s.Redis.Primary, Username: "app", Password: "secret"},
		PoolSize: 2,
	})
	if err == nil {
		t.Cleanup(func() { client.Close() })
	}
	return client, err
}

// prepareAndCheck performs the steps that precede a run.
func prepareAndCheck(t *testing.T, client *redis.Client, needs redis.Requirements) error {
	t.Helper()
	if err := client.LoadScripts(t.Context()); err != nil {
		return err
	}
	if err := client.Fill(t.Context()); err != nil {
		return err
	}
	return redis.Check(t.Context(), client, needs)
}

func forEachVersion(t *testing.T, test func(t *testing.T, v processtest.Version)) {
	for _, v := range processtest.Versions() {
		t.Run(v.Name, func(t *testing.T) { test(t, v) })
	}
}

func TestLockers_MinimalACL(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		s := startPair(t, v)
		client := must(s.openAs(t, "~lockcost:* "+minimalACL))(t)
		noError(t, prepareAndCheck(t, client, redis.Requirements{Path: "all", Replicas: 1, Tokens: true, Prefix: prefix}))
		forEachLocker(t, client, wantExclusive)
		wantLock(t, redis.NewPing(client), prefix, "")
		if n := must(client.Remove(t.Context(), client.CounterKeys(prefix)))(t); n != 1 {
			t.Errorf("removed %d keys, want the counter", n)
		}
		if n := must(s.raw.DBSize(t.Context()).Result())(t); n != 0 {
			t.Errorf("%d keys are left", n)
		}
	})
}

// Check names each missing permission, but only if the path needs it.
func TestCheck_MissingPermission(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		s := startPair(t, v)
		for _, c := range []struct {
			needs    redis.Requirements
			unneeded string
		}{
			{redis.Requirements{Path: "setnx"}, "+incr +wait"},
			{redis.Requirements{Path: "setnx-wait", Replicas: 1}, "+incr"},
			{redis.Requirements{Path: "fencing", Tokens: true}, "+wait"},
		} {
			c.needs.Prefix = prefix
			for _, permission := range strings.Fields(minimalACL) {
				client, err := s.openAs(t, "~lockcost:* "+minimalACL+" -"+permission[1:])
				if err == nil {
					err = prepareAndCheck(t, client, c.needs)
				}
				if slices.Contains(strings.Fields(c.unneeded), permission) {
					if err != nil {
						t.Errorf("%s without %s, which it does not need: %v", c.needs.Path, permission, err)
					}
					continue
				}
				command := strings.ToUpper(strings.ReplaceAll(permission[1:], "|", " "))
				want := noPermission
				if permission == "+script|load" { // fails before Check
					want = "loading scripts into " + s.Redis.Primary + ": " + want
				}
				wantError(t, err, want, command, s.Redis.Primary, permission)
			}
		}
		client := must(s.openAs(t, "~lockcost:* +@all -@scripting"))(t)
		wantError(t, redis.Check(t.Context(), client, redis.Requirements{Path: "setnx", Prefix: prefix}),
			noPermission, "SCRIPT LOAD, EVAL, EVALSHA", s.Redis.Primary, "+script|load +eval +evalsha")
		client = must(s.openAs(t, "~other:* "+minimalACL))(t)
		wantError(t, prepareAndCheck(t, client, redis.Requirements{Path: "setnx", Prefix: prefix}),
			"user app may not use the keys lockcost:* on %s; set --key-prefix to a prefix that it may use, "+
				"or try ACL SETUSER app ~lockcost:*", s.Redis.Primary)
		s.wantOnlyVolatileKeys(t, "without permissions")
	})
}

func TestCheck_UnusableServer(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		for name, c := range map[string]struct{ setting, want string }{
			"maxmemory": {"maxmemory 100kb",
				"%s cannot run SET: it has reached its maxmemory: raise the limit or free memory (OOM ...)"},
			"min-replicas-to-write": {"min-replicas-to-write 1", "%s cannot run SET: it has fewer replicas online than " +
				"min-replicas-to-write: start replicas or lower the setting (NOREPLICAS ...)"},
			"no WAIT":    {`rename-command WAIT ""`, "setnx-wait needs WAIT, which %s lacks (unknown command)"},
			"no EVALSHA": {`rename-command EVALSHA ""`, "lockcost needs EVALSHA, which %s lacks (unknown command)"},
			"a cluster of one": {"cluster-enabled yes\ncluster-port " + processtest.OtherPort,
				"%s is a Redis Cluster node, but was given as a standalone server"},
		} {
			t.Run(name, func(t *testing.T) {
				addr := processtest.RedisOf(t, v, c.setting)
				client := open(t, redis.Config{Redis: env.Redis{Primary: addr}, PoolSize: 1})
				wantError(t, prepareAndCheck(t, client, redis.Requirements{Path: "setnx-wait", Replicas: 1, Prefix: prefix}),
					c.want, addr)
			})
		}
	})
}
