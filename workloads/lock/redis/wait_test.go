package redis_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// pauseReplica stops the replica until the test is over.
func (s *server) pauseReplica(t *testing.T) {
	t.Helper()
	noError(t, s.Faults.Pause("replica-1"))
	t.Cleanup(func() { noError(t, s.Faults.Resume("replica-1")) })
}

func TestWait_RollbackWhenUnreplicated(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	s.pauseReplica(t)
	forEachWait(t, client, func(t *testing.T, locker lock.Locker, key string) {
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		s.wantGone(t, key, err, "unreplicated")
		wantError(t, err, "...0 of 1...")
		// On a connection that has been used, too. A WAIT after NOSCRIPT must not count.
		s.withoutScripts(s.failsWith("unreplicated"))(t, locker, key)
		s.wantHeldFirst(t, locker, key)
	})
	t.Run("deadline", func(t *testing.T) { forEach(t, waitLockers(t, client, waitTimeout), s.wantTimeout) })
}

// wantHeldFirst checks that ErrHeld takes precedence over ErrUnreplicated.
func (s *server) wantHeldFirst(t *testing.T, locker lock.Locker, key string) {
	t.Helper()
	noError(t, s.raw.Set(t.Context(), key, "another", 0).Err())
	wantLock(t, locker, key, "held")
	if !s.exists(t, key) {
		t.Error("the foreign lock was deleted")
	}
}

// wantTimeout checks that a deadline during WAIT, when the lock is written, gives a timeout
// and leaves no lock.
func (s *server) wantTimeout(t *testing.T, locker lock.Locker, key string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	_, err := locker.TryLock(ctx, key, 30*time.Second)
	s.wantGone(t, key, err, "redis-timeout")
}

// If WAIT is denied in mid-run, the SET before it has already executed.
func TestWait_RollbackOnNOPERM(t *testing.T) {
	s := start(t, env.Spec{})
	forEachWait(t, must(s.openAs(t, "~* +@all -wait"))(t), s.failsWith("redis-noperm"))
}

func TestWait_ReplicaRestart(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	noError(t, s.Faults.Kill("replica-1"))
	forEachWait(t, client, s.failsWith("unreplicated"))
	envtest.Restart(t, s.Stack, "replica-1")
	s.awaitReplica(t)
	forEach(t, waitLockers(t, client, waitTimeout), wantExclusive)
}

// Each case has one fault, which the error must name.
func TestWait_InvalidOptions(t *testing.T) {
	client := must(redis.New(redis.Config{
		Redis:       env.Redis{Primary: "127.0.0.1:1"},
		ReadTimeout: time.Second,
	}))(t)
	defer client.Close()
	const valid = 10 * time.Millisecond
	for want, options := range map[string]redis.WaitOptions{
		"replicas is 0":        {Replicas: 0, Timeout: valid},
		"replicas is -1":       {Replicas: -1, Timeout: valid},
		"round trips is 3":     {Replicas: 1, Timeout: valid, RoundTrips: 3},
		"round trips is -1":    {Replicas: 1, Timeout: valid, RoundTrips: -1},
		"timeout is 0s":        {Replicas: 1, Timeout: 0},
		"timeout is 999.999µs": {Replicas: 1, Timeout: time.Millisecond - 1},
		"read timeout 1s":      {Replicas: 1, Timeout: time.Second},
	} {
		_, err := redis.NewSetNXWait(client, options)
		wantError(t, err, "setnx-wait: %s...", want)
		_, err = redis.NewFencingWait(client, prefix, options)
		wantError(t, err, "fencing with WAIT: %s...", want)
		_, err = redis.NewWaitAOF(client, options)
		wantError(t, err, "waitaof: %s...", want)
	}
}

// A lock can expire during WAIT and go to another client. A rollback with DEL would delete
// that client's lock.
func TestWait_RollbackSparesNextHolder(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{ReadTimeout: 2 * testTimeout})
	locker := must(redis.NewSetNXWait(client, redis.WaitOptions{Replicas: 1, Timeout: testTimeout}))(t)
	s.pauseReplica(t)
	const key = prefix + "expires"
	result := make(chan error, 1)
	go func() {
		_, err := locker.TryLock(t.Context(), key, 40*time.Millisecond)
		result <- err
	}()
	eventually(t, "the lock expires during WAIT", func() bool { return s.blocked(t) == "1" && !s.exists(t, key) })
	next := must(redis.NewSetNX(client).TryLock(t.Context(), key, time.Minute))(t)

	// End the WAIT as its timeout would.
	for line := range strings.Lines(must(s.raw.ClientList(t.Context()).Result())(t)) {
		if strings.Contains(line, " cmd=wait ") {
			id, _, _ := strings.Cut(strings.TrimPrefix(line, "id="), " ")
			noError(t, s.raw.Do(t.Context(), "client", "unblock", id).Err())
		}
	}
	wantKind(t, <-result, "unreplicated")
	noError(t, next.Unlock(t.Context()))
}
