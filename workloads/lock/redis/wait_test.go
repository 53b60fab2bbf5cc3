package redis_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// forEachWait runs test with every locker that uses WAIT, pipelined and not, with a short
// timeout.
func forEachWait(t *testing.T, client *redis.Client, test func(t *testing.T, locker lock.Locker, key string)) {
	for _, roundTrips := range []int{1, 2} {
		options := redis.WaitOptions{Replicas: 1, Timeout: 20 * time.Millisecond, RoundTrips: roundTrips}
		t.Run(fmt.Sprintf("round-trips=%d", roundTrips), func(t *testing.T) {
			test(t, must(redis.NewSetNXWait(client, options))(t), prefix+t.Name())
		})
		t.Run(fmt.Sprintf("fencing round-trips=%d", roundTrips), func(t *testing.T) {
			test(t, must(redis.NewFencingWait(client, prefix, options))(t), prefix+t.Name())
		})
	}
}

// pauseReplica stops the replica until the test is over.
func (s *server) pauseReplica(t *testing.T) {
	t.Helper()
	noError(t, s.Faults.Pause("replica-1"))
	t.Cleanup(func() {
		if err := s.Faults.Resume("replica-1"); err != nil {
			t.Error(err)
		}
	})
}

func (s *server) wantUnreplicated(t *testing.T, locker lock.Locker, key string) {
	t.Helper()
	_, err := locker.TryLock(t.Context(), key, 30*time.Second)
	s.wantRolledBack(t, err, key)
}

func (s *server) wantRolledBack(t *testing.T, err error, key string) {
	t.Helper()
	if !errors.Is(err, lock.ErrUnreplicated) {
		t.Errorf("got %v, want ErrUnreplicated", err)
	}
	if kind := lock.Kind(err); kind != "unreplicated" {
		t.Errorf("Kind(%v) = %s, want unreplicated", err, kind)
	}
	if s.exists(t, key) {
		t.Error("key still exists")
	}
}

func TestWait_RollbackWhenUnreplicated(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	s.pauseReplica(t)
	forEachWait(t, client, func(t *testing.T, locker lock.Locker, key string) {
		_, err := locker.TryLock(t.Context(), key, 30*time.Second)
		if err == nil || !strings.Contains(err.Error(), "0 of 1") {
			t.Errorf("got %v, want the acknowledgment count", err)
		}
		for range 3 { // on connections that have been used, too
			s.wantUnreplicated(t, locker, key)
		}
	})
}

func TestWait_ErrHeldTakesPrecedence(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	s.pauseReplica(t)
	forEachWait(t, client, func(t *testing.T, locker lock.Locker, key string) {
		noError(t, s.raw.Set(t.Context(), key, "another", 0).Err())
		if _, err := locker.TryLock(t.Context(), key, time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("got %v, want ErrHeld", err)
		}
		if !s.exists(t, key) {
			t.Error("the foreign lock was deleted")
		}
	})
}

// Reply 1 is SET's; 2 is WAIT's, which comes by itself in either form, since
// the server sends what it has before it blocks the connection.
func TestWait_LostReply(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	for _, variant := range variants {
		if variant.replicas == 0 {
			continue
		}
		t.Run(variant.name, func(t *testing.T) {
			locker, key := must(variant.newLocker(client))(t), prefix+t.Name()
			_, err := s.lockDroppingReplies(t, locker, key, 2)
			s.wantConnectionError(t, err, key)
		})
	}
}

// The deadline passes while WAIT blocks: the lock is written by then.
func TestWait_RollbackAfterDeadline(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	s.pauseReplica(t)
	for _, variant := range variants {
		if variant.replicas == 0 {
			continue
		}
		t.Run(variant.name, func(t *testing.T) {
			s.wantTimeout(t, must(variant.newLocker(client))(t))
		})
	}
}

// wantTimeout checks that a deadline during WAIT gives a timeout and leaves no lock.
func (s *server) wantTimeout(t *testing.T, locker lock.Locker) {
	t.Helper()
	key := prefix + t.Name()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Millisecond)
	defer cancel()
	_, err := locker.TryLock(ctx, key, 30*time.Second)
	if kind := lock.Kind(err); kind != "redis-timeout" {
		t.Errorf("got %v (%s), want redis-timeout", err, kind)
	}
	if s.exists(t, key) {
		t.Error("key still exists")
	}
}

func TestWait_ReplicaRestart(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	online := func() int {
		return env.OnlineReplicas(env.ParseInfo(must(s.raw.Info(t.Context(), "replication").Result())(t)))
	}
	if n := online(); n != 1 {
		t.Fatalf("%d replicas online, want 1", n)
	}
	noError(t, s.Faults.Kill("replica-1"))
	forEachWait(t, client, s.wantUnreplicated)
	if _, err := s.Faults.Restart(t.Context(), "replica-1"); err != nil {
		t.Fatal(err)
	}
	eventually(t, "the replica is online again", func() bool { return online() == 1 })
	for _, variant := range variants {
		lease, err := must(variant.newLocker(client))(t).TryLock(t.Context(), prefix+variant.name, 30*time.Second)
		if err != nil {
			t.Errorf("%s: %v", variant.name, err)
		} else if err := lease.Unlock(t.Context()); err != nil {
			t.Errorf("%s: %v", variant.name, err)
		}
	}
}

func TestWait_InvalidOptions(t *testing.T) {
	client := must(redis.New(redis.Config{Primary: "127.0.0.1:1", ReadTimeout: time.Second}))(t)
	defer client.Close()
	const valid = 10 * time.Millisecond
	for want, options := range map[string]redis.WaitOptions{
		"replicas is 0":             {Replicas: 0, Timeout: valid},
		"replicas is -1":            {Replicas: -1, Timeout: valid},
		"round trips is 3":          {Replicas: 1, Timeout: valid, RoundTrips: 3},
		"round trips is -1":         {Replicas: 1, Timeout: valid, RoundTrips: -1},
		"WAIT timeout is 0s":        {Replicas: 1, Timeout: 0},
		"WAIT timeout is 999.999µs": {Replicas: 1, Timeout: time.Millisecond - 1},
		"read timeout 1s":           {Replicas: 1, Timeout: time.Second},
	} {
		_, err := redis.NewSetNXWait(client, options)
		wantError(t, err, "setnx-wait: %s...", want)
		_, err = redis.NewFencingWait(client, prefix, options)
		wantError(t, err, "fencing...: %s...", want)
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
	if err := <-result; !errors.Is(err, lock.ErrUnreplicated) {
		t.Errorf("TryLock = %v, want ErrUnreplicated", err)
	}
	if err := next.Unlock(t.Context()); err != nil {
		t.Errorf("next holder's Unlock = %v, want nil", err)
	}
}
