package redis_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestTryLock_RollbackOnLostReply(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{PoolSize: 1})
	for name, numbers := range map[string][]int{
		"once": {1},
		// Reply 2 is the handshake of the new connection.
		"rollback reply too": {1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
				_, err := s.lockDroppingReplies(t, locker, key, numbers...)
				s.wantConnectionError(t, err, key)
			})
		})
	}
}

// wantConnectionError checks for a connection error that left no lock.
func (s *server) wantConnectionError(t *testing.T, err error, key string) {
	t.Helper()
	if kind := lock.Kind(err); kind != "redis-connection" {
		t.Errorf("got %v (%s), want redis-connection", err, kind)
	}
	if s.exists(t, key) {
		t.Error("key still exists")
	}
}

// The request was lost, so the lock was never written.
func TestTryLock_LostRequest(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		fired := s.proxy.CutRequest(1)
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		<-fired
		s.wantConnectionError(t, err, key)
	})
}

// The reply that would have meant ErrHeld is lost.
func TestTryLock_RollbackPreservesOtherOwner(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		if _, err := s.lockDroppingReplies(t, locker, key, 1); lock.Kind(err) != "redis-connection" {
			t.Errorf("got %v, want redis-connection", err)
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Errorf("holder's Unlock = %v, want nil", err)
		}
	})
}

func TestUnlock_Retries(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	for lost, cut := range map[string]func(int) <-chan struct{}{"reply": s.proxy.CutReply, "request": s.proxy.CutRequest} {
		forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
			lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
			fired := cut(1)
			err := lease.Unlock(t.Context())
			<-fired
			if err != nil {
				t.Errorf("Unlock with a lost %s = %v, want nil", lost, err)
			}
			if s.exists(t, key) {
				t.Errorf("key still exists after an unlock whose %s was lost", lost)
			}
		})
	}
}

func TestUnlock_CanceledContext(t *testing.T) {
	s := start(t, env.Spec{})
	locker := redis.NewSetNX(s.open(t, redis.Config{}))
	ctx, cancel := context.WithCancel(t.Context())
	key := prefix + t.Name()
	lease := must(locker.TryLock(ctx, key, 30*time.Second))(t)
	cancel()
	if err := lease.Unlock(ctx); err != nil {
		t.Errorf("unlock: %v", err)
	}
	if s.exists(t, key) {
		t.Error("key still exists")
	}
	if err := lease.Unlock(ctx); !errors.Is(err, lock.ErrLost) {
		t.Errorf("second unlock: %v, want ErrLost", err)
	}
}

// The primary writes the lock only after the caller's deadline. The client bypasses the
// proxy, where the rollback could overtake the write.
func TestTryLock_RollbackAfterDeadline(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{Primary: s.Redis.Primary, ResolveTimeout: testTimeout})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		noError(t, client.Fill(t.Context()))
		err := s.lockWhilePaused(t, locker, key)
		for err == nil { // its reply came in time after all
			err = s.lockWhilePaused(t, locker, key)
		}
		if kind := lock.Kind(err); kind != "redis-timeout" {
			t.Errorf("got %v (%s), want redis-timeout", err, kind)
		}
		if s.exists(t, key) {
			t.Error("key still exists")
		}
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
	client := s.open(t, redis.Config{ResolveTimeout: 20 * time.Millisecond})
	test := func(t *testing.T, locker lock.Locker, key string) {
		noError(t, client.Fill(t.Context()))
		for n := range 1000 { // more than fit into the timeout
			s.proxy.CutReply(n + 1)
		}
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		s.proxy.Heal()
		if kind := lock.Kind(err); kind != "redis-connection" {
			t.Errorf("got %v (%s), want redis-connection", err, kind)
		}
		if err != nil && !strings.Contains(err.Error(), "rollback failed") {
			t.Errorf("got %v, want a failed rollback", err)
		}
		if s.exists(t, key) {
			t.Error("key still exists")
		}
	}
	for _, variant := range variants {
		if variant.replicas == 0 {
			t.Run(variant.name, func(t *testing.T) { test(t, must(variant.newLocker(client))(t), prefix+t.Name()) })
		}
	}
	forEachWait(t, client, test)
}

func TestTryLock_NoRollbackAfterDialError(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{PoolSize: 1, ResolveTimeout: testTimeout})
	lease := must(redis.NewSetNX(client).TryLock(t.Context(), prefix+t.Name(), 30*time.Second))(t)
	s.proxy.Close()
	wantDialError := func(t *testing.T, err error) {
		t.Helper()
		if kind := lock.Kind(err); kind != "redis-connection" {
			t.Errorf("got %v (%s), want redis-connection", err, kind)
		}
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

func TestTryLock_CanceledContext(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		if _, err := locker.TryLock(ctx, key, time.Second); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want %v", err, context.Canceled)
		}
		if s.exists(t, key) {
			t.Error("key still exists")
		}
	})
}
