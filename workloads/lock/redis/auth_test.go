package redis_test

import (
	"net"
	"testing"
	"time"

	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// Redis and Sentinel have different credentials.
func TestOpen_SentinelAuth(t *testing.T) {
	for name, c := range map[string]struct {
		redis, sentinel []string
		config          redis.Config
	}{
		"requirepass": {
			redis:    []string{"requirepass of-redis"},
			sentinel: []string{"requirepass of-sentinel"},
		},
		"ACL users": {
			redis:    []string{"user app on >of-redis ~* &* +@all", "user default off"},
			sentinel: []string{"user watcher on >of-sentinel &* +@all", "user default off"},
			config:   redis.Config{Username: "app", SentinelUsername: "watcher"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			primary := processtest.Redis(t, c.redis...)
			host, port, _ := net.SplitHostPort(primary)
			watch := []string{"sentinel monitor mymaster " + host + " " + port + " 1", "sentinel auth-pass mymaster of-redis"}
			if c.config.Username != "" {
				watch = append(watch, "sentinel auth-user mymaster "+c.config.Username)
			}
			sentinel := processtest.Sentinel(t, append(watch, c.sentinel...)...)
			right := c.config
			right.Sentinels, right.MasterName, right.PoolSize = []string{sentinel}, "mymaster", 4
			right.Password, right.SentinelPassword = "of-redis", "of-sentinel"

			client := open(t, right)
			noError(t, client.Fill(t.Context()))
			if err := redis.Check(t.Context(), client, redis.Requirements{Path: "fencing", Tokens: true,
				Prefix: prefix}); err != nil {
				t.Error(err)
			}
			lease := must(redis.NewFencing(client, prefix).TryLock(t.Context(), prefix+"passwords", time.Minute))(t)
			if err := lease.Unlock(t.Context()); err != nil {
				t.Error(err)
			}

			cannotUse := "cannot use redis at primary of mymaster, from Sentinels " + sentinel + ": "
			wrong := right
			wrong.Password = "of-sentinel"
			wantAuthError(t, wrong, cannotUse+"WRONGPASS ...")
			wrong = right
			wrong.SentinelPassword = "of-redis"
			wantAuthError(t, wrong, cannotUse+"...: WRONGPASS ...")
			wrong.SentinelUsername, wrong.SentinelPassword = "", ""
			wantAuthError(t, wrong, cannotUse+"...: NOAUTH ...")
		})
	}
}

// wantAuthError checks that Open fails to authenticate, with a message as for wantError.
func wantAuthError(t *testing.T, config redis.Config, want string) {
	t.Helper()
	client, err := redis.Open(t.Context(), config)
	if err == nil {
		client.Close()
		t.Error("Open succeeded, want an error")
		return
	}
	if kind := lock.Kind(err); kind != "redis-noauth" {
		t.Errorf("got %v (%s), want redis-noauth", err, kind)
	}
	wantError(t, err, "%s", want)
}
