package redis_test

import (
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// A primary grants locks that no replica has until the replica is min-replicas-max-lag behind.
func TestMinReplicas_ReplicaStopped(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	s := startWithReplica(t)
	locker := redis.NewSetNX(s.open(t, redis.Config{}))
	noError(t, s.raw.ConfigSet(t.Context(), "min-replicas-max-lag", "60").Err())
	noError(t, s.raw.ConfigSet(t.Context(), "min-replicas-to-write", "1").Err())
	s.pauseReplica(t)
	wantLock(t, locker, prefix+"unreplicated", "")

	noError(t, s.raw.ConfigSet(t.Context(), "min-replicas-max-lag", "1").Err())
	eventually(t, "the primary refuses locks", func() bool {
		_, err := locker.TryLock(t.Context(), prefix+"refused", time.Millisecond)
		return lock.Kind(err) == "redis-noreplicas"
	})
}

// The only replica has no replica of its own when it is promoted, so it grants nothing.
func TestMinReplicas_AfterPromotion(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	promoted := rawClient(t, s.Redis.Replicas[0])
	noError(t, promoted.ConfigSet(t.Context(), "min-replicas-to-write", "1").Err())
	noError(t, s.Faults.Kill("primary"))
	noError(t, promoted.ReplicaOf(t.Context(), "NO", "ONE").Err())
	locker := redis.NewSetNX(s.open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Replicas[0]}}))
	wantLock(t, locker, prefix+"order", "redis-noreplicas")

	noError(t, promoted.ConfigSet(t.Context(), "min-replicas-to-write", "0").Err())
	wantLock(t, locker, prefix+"order", "")
}
