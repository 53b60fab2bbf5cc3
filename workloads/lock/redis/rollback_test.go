package redis_test

import (
	"context"
	"maps"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// Requests and replies are lost.
func TestLockers_LossyNetwork(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{PoolSize: 1})
	loseReplies := func(numbers ...int) lockerTest {
		return func(t *testing.T, locker lock.Locker, key string) {
			_, err := s.lockDroppingReplies(t, locker, key, numbers...)
			s.wantGone(t, key, err, "redis-connection")
		}
	}
	for name, test := range map[string]lockerTest{
		"reply":                     loseReplies(1),
		"reply to the rollback too": loseReplies(1, 3), // 2 is the handshake of the new connection
		"request":                   s.testLostRequest,
		"refusal":                   s.testLostRefusal,
		"unlock":                    s.testUnlockRetries,
	} {
		t.Run(name, func(t *testing.T) { forEachLocker(t, client, test) })
	}
	// WAIT's reply comes by itself in either form, since the server sends what it has before it
	// blocks the connection.
	t.Run("reply to WAIT", func(t *testing.T) { forEach(t, waitLockers(t, client, waitTimeout), loseReplies(2)) })
}

func (s *server) testLostRequest(t *testing.T, locker lock.Locker, key string) {
	fired := s.proxy.CutRequest(1)
	s.failsWith("redis-connection")(t, locker, key)
	<-fired
}

// The reply that would have meant ErrHeld is lost. The rollback spares the holder's lock.
func (s *server) testLostRefusal(t *testing.T, locker lock.Locker, key string) {
	lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
	_, err := s.lockDroppingReplies(t, locker, key, 1)
	wantKind(t, err, "redis-connection")
	noError(t, lease.Unlock(t.Context()))
}

func (s *server) testUnlockRetries(t *testing.T, locker lock.Locker, key string) {
	for _, cut := range []func(int) <-chan struct{}{s.proxy.CutReply, s.proxy.CutRequest} {
		lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		fired := cut(1)
		s.wantGone(t, key, lease.Unlock(t.Context()), "")
		<-fired
	}
}

// The primary writes the lock only after the caller's deadline. The client bypasses the
// proxy, where the rollback could overtake the write.
func TestTryLock_RollbackAfterDeadline(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{
		Redis:          env.Redis{Primary: s.Redis.Primary},
		ResolveTimeout: testTimeout,
	})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		noError(t, client.Fill(t.Context()))
		err := s.lockWhilePaused(t, locker, key)
		for err == nil { // its reply came in time after all
			err = s.lockWhilePaused(t, locker, key)
		}
		s.wantGone(t, key, err, "redis-timeout")
	})
}

// lockWhilePaused calls TryLock with the primary paused past the deadline, and releases
// the lock if it was granted.
func (s *server) lockWhilePaused(t *testing.T, locker lock.Locker, key string) error {
	t.Helper()
	// A resumed server first serves its most recent connection (level-triggered epoll). Make
	// that an unrelated one, so that the rollback cannot overtake the write.
	must(s.raw.Ping(t.Context()).Result())(t)
	noError(t, s.Faults.Pause("primary"))
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	resumed := make(chan error)
	go func() {
		<-ctx.Done()
		time.Sleep(5 * time.Millisecond) // let the connection's deadline expire too
		resumed <- s.Faults.Resume("primary")
	}()
	lease, err := locker.TryLock(ctx, key, 30*time.Second)
	noError(t, <-resumed)
	if err == nil {
		noError(t, lease.Unlock(t.Context()))
	}
	return err
}

// All replies are lost, so the error reports a failed rollback although the server
// executed it.
func TestTryLock_RollbackReplyLost(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{ResolveTimeout: time.Second}) // enough to reconnect on a busy machine
	test := func(t *testing.T, locker lock.Locker, key string) {
		noError(t, client.Fill(t.Context()))
		for n := range 1000 { // more than fit into the timeout
			s.proxy.CutReply(n + 1)
		}
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		s.proxy.Heal()
		s.wantGone(t, key, err, "redis-connection")
		wantError(t, err, "...rollback failed...")
	}
	all := lockers(t, client)
	maps.Copy(all, waitLockers(t, client, 20*time.Millisecond))
	forEach(t, all, test)
}

func TestTryLock_NoRollbackAfterDialError(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{PoolSize: 1, ResolveTimeout: testTimeout})
	lease := must(redis.NewSetNX(client).TryLock(t.Context(), prefix+t.Name(), 30*time.Second))(t)
	s.proxy.Close()
	wantDialError := func(t *testing.T, err error) {
		t.Helper()
		wantKind(t, err, "redis-connection")
		if err != nil && (!strings.Contains(err.Error(), "cannot connect to "+s.proxy.Addr()) ||
			strings.Contains(err.Error(), "; then ")) {
			t.Errorf("got %v, want a dial error without a rollback", err)
		}
	}
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		// go-redis would stop dialing after PoolSize failures.
		for range 3 {
			_, err := locker.TryLock(t.Context(), key, 30*time.Second)
			wantDialError(t, err)
		}
	})
	wantDialError(t, lease.Unlock(t.Context()))
}

// A failed handshake means that nothing was sent, so the result is neither a grant nor
// ErrHeld.
func TestTryLock_HandshakeError(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	must(s.openAs(t, "~* +@all"))(t)
	client := open(t, redis.Config{
		Redis:          env.Redis{Primary: s.Redis.Primary, Username: "app", Password: "secret"},
		PoolSize:       4,
		ResolveTimeout: 100 * time.Millisecond,
	})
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

func TestKind_Timeout(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{ReadTimeout: 500 * time.Millisecond, ResolveTimeout: 50 * time.Millisecond})
	locker := redis.NewSetNX(client)
	noError(t, s.Faults.Pause("primary"))
	_, err := locker.TryLock(t.Context(), prefix+"slow", time.Second)
	wantKind(t, err, "redis-timeout")
	noError(t, s.Faults.Resume("primary"))
}
