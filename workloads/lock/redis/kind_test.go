package redis_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// Each error code has its own kind, and nothing is written.
func TestKind_ErrorReplies(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	for setting, c := range map[string]struct{ value, before, kind string }{
		"maxmemory":             {value: "1", before: "0", kind: "redis-oom"},
		"min-replicas-to-write": {value: "5", before: "0", kind: "redis-noreplicas"},
	} {
		client := s.open(t, redis.Config{})
		noError(t, s.raw.ConfigSet(t.Context(), setting, c.value).Err())
		forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
			_, err := locker.TryLock(t.Context(), key, time.Second)
			if kind := lock.Kind(err); kind != c.kind {
				t.Errorf("got %v (%s), want %s", err, kind, c.kind)
			}
			if s.exists(t, key) {
				t.Error("key still exists")
			}
		})
		noError(t, s.raw.ConfigSet(t.Context(), setting, c.before).Err())
	}
	replica := open(t, redis.Config{Primary: s.Redis.Replicas[0], PoolSize: 2})
	forEachLocker(t, replica, func(t *testing.T, locker lock.Locker, key string) {
		_, err := locker.TryLock(t.Context(), key, time.Second)
		if kind := lock.Kind(err); kind != "redis-readonly" {
			t.Errorf("got %v (%s), want redis-readonly", err, kind)
		}
	})
}

func TestKind_Timeout(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{ReadTimeout: 500 * time.Millisecond, ResolveTimeout: 50 * time.Millisecond})
	locker := redis.NewSetNX(client)
	noError(t, s.Faults.Pause("primary"))
	_, err := locker.TryLock(t.Context(), prefix+"slow", time.Second)
	if kind := lock.Kind(err); kind != "redis-timeout" {
		t.Errorf("got %v (%s), want redis-timeout", err, kind)
	}
	noError(t, s.Faults.Resume("primary"))
}

func TestKind_WrappedErrors(t *testing.T) {
	for want, err := range map[string]error{
		"":             nil,
		"held":         lock.ErrHeld,
		"unreplicated": fmt.Errorf("locking: %w", errors.Join(lock.ErrUnreplicated, context.DeadlineExceeded)),
		"lost":         fmt.Errorf("unlocking: %w", lock.ErrLost),
		"canceled":     context.Canceled,
		"timeout":      context.DeadlineExceeded,
		"other":        errors.New("something else"),
	} {
		if got := lock.Kind(err); got != want {
			t.Errorf("%v: kind %q, want %q", err, got, want)
		}
	}
}
