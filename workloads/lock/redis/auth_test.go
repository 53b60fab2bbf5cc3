package redis_test

import (
	"net"
	"strings"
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

			wrong := right
			wrong.Password = "of-sentinel"
			wantOpenError(t, wrong, "redis-noauth", "WRONGPASS")
			wrong = right
			wrong.SentinelPassword = "of-redis"
			wantOpenError(t, wrong, "redis-noauth", "WRONGPASS", sentinel)
			wrong.SentinelUsername, wrong.SentinelPassword = "", ""
			wantOpenError(t, wrong, "redis-noauth", "NOAUTH", sentinel)
		})
	}
}

// wantOpenError checks that Open fails with the given kind and substrings.
func wantOpenError(t *testing.T, config redis.Config, kind string, substrings ...string) {
	t.Helper()
	client, err := redis.Open(t.Context(), config)
	if err == nil {
		client.Close()
		t.Error("Open succeeded, want an error")
		return
	}
	if got := lock.Kind(err); got != kind {
		t.Errorf("got %v (%s), want %s", err, got, kind)
	}
	for _, substring := range substrings {
		if !strings.Contains(err.Error(), substring) {
			t.Errorf("got %q, want it to contain %q", err, substring)
		}
	}
}
