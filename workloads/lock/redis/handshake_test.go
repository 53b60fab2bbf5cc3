package redis_test

import (
	"testing"
	"time"

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// A failed handshake means that nothing was sent, so the result is neither a grant nor
// ErrHeld.
func TestTryLock_HandshakeError(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	if _, err := s.openAs(t, "~* +@all"); err != nil {
		t.Fatal(err)
	}
	client := open(t, redis.Config{Primary: s.Redis.Primary, Username: "app", Password: "secret", PoolSize: 4,
		ResolveTimeout: 100 * time.Millisecond})
	noError(t, s.raw.Do(t.Context(), commandArgs("acl setuser app resetpass >changed")...).Err())
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		noError(t, s.raw.Do(t.Context(), "client", "kill", "user", "app").Err())
		// The first attempts may still find a connection that was killed.
		eventually(t, "an attempt needs a new connection", func() bool {
			lease, err := locker.TryLock(t.Context(), key, 30*time.Second)
			if lease != nil || lock.Kind(err) == "held" {
				t.Fatalf("got %v, %v without a connection; want no lease, and not held", lease, err)
			}
			return lock.Kind(err) == "redis-noauth"
		})
		if s.exists(t, key) {
			t.Error("key still exists")
		}
	})
}
