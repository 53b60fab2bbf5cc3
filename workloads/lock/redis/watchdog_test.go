package redis_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// shortLease is renewed every 100 ms.
const shortLease = 300 * time.Millisecond

// stableLease is for tests in which the lease must not expire. It survives a stall of 1 s.
const stableLease = 1500 * time.Millisecond

func forEachWatchdog(t *testing.T, client *redis.Client, test func(t *testing.T, watchdog *redis.Watchdog, notify bool,
	key string)) {
	for _, notify := range []bool{false, true} {
		t.Run(fmt.Sprintf("notify=%v", notify), func(t *testing.T) {
			watchdog := redis.NewWatchdog(client, redis.WatchdogOptions{Notify: notify})
			t.Cleanup(func() { watchdog.Close() })
			test(t, watchdog, notify, prefix+t.Name())
		})
	}
}

// wantLossNotified waits for Alive to be canceled or, without notify, checks that it is
// nil.
func wantLossNotified(t *testing.T, lease lock.Lease, notify bool) {
	t.Helper()
	if !notify {
		if lease.Alive() != nil {
			t.Error("Alive() is set, want nil without Notify")
		}
		return
	}
	select {
	case <-lease.Alive().Done():
	case <-time.After(testTimeout):
		t.Fatalf("the holder was not notified within %v", testTimeout)
	}
	if cause := context.Cause(lease.Alive()); !errors.Is(cause, lock.ErrLost) {
		t.Errorf("cause = %v, want ErrLost", cause)
	}
}

func TestWatchdog_Renews(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	forEachWatchdog(t, s.open(t, redis.Config{}), func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		lease := must(watchdog.TryLock(t.Context(), key, stableLease))(t)
		eventually(t, "renewed beyond its TTL", func() bool { return watchdog.Renewals().Count >= 4 })
		if _, err := watchdog.TryLock(t.Context(), key, time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("second lock after its TTL: %v, want ErrHeld", err)
		}
		if notify && lease.Alive().Err() != nil {
			t.Errorf("Alive() canceled with %v while the lock is held", context.Cause(lease.Alive()))
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
		if r := watchdog.Renewals(); r.Lost != 0 || r.Failed != 0 || r.Time <= 0 {
			t.Errorf("%+v, want only successful renewals and Time > 0", r)
		}
	})
}

func TestWatchdog_NoRenewalAfterUnlock(t *testing.T) {
	s := start(t, env.Spec{})
	forEachWatchdog(t, s.open(t, redis.Config{}), func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		for range 20 { // unlock both between and during renewals
			lease := must(watchdog.TryLock(t.Context(), key, 9*time.Millisecond))(t)
			before := watchdog.Renewals()
			eventually(t, "renewed, or lost on a busy machine", func() bool { return watchdog.Renewals() != before })
			if err := lease.Unlock(t.Context()); err != nil && !errors.Is(err, lock.ErrLost) {
				t.Fatal(err)
			}
			// The next holder's lock, which nobody renews.
			noError(t, s.raw.Set(t.Context(), key, "another", time.Hour).Err())
			after := s.calls(t, "evalsha")
			time.Sleep(12 * time.Millisecond)              // four renewal intervals
			if n := s.calls(t, "evalsha") - after; n > 1 { // one may have been in flight
				t.Fatalf("%d renewals after the release", n)
			}
			if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl < time.Minute {
				t.Fatalf("the next holder's TTL is %v, want about 1h", ttl)
			}
			s.raw.Del(t.Context(), key)
		}
	})
}

// A renewal in flight during Unlock is counted and does not bring the key back.
func TestWatchdog_UnlockDuringRenewal(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	forEachWatchdog(t, s.open(t, redis.Config{}), func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		eventually(t, "a renewal is answered before the release", func() bool {
			lease := must(watchdog.TryLock(t.Context(), key, 3*time.Second))(t)
			// After the pause, the server executes the queued commands in order.
			noError(t, s.raw.ClientPause(t.Context(), 1500*time.Millisecond).Err())
			time.Sleep(1200 * time.Millisecond) // past the first renewal
			if err := lease.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
			if s.exists(t, key) {
				t.Error("key still exists after the release")
			}
			return watchdog.Renewals().Count > 0
		})
		if r := watchdog.Renewals(); r.Lost != 0 {
			t.Errorf("%+v: a renewal was sent after the release", r)
		}
	})
}

// A renewal does not reacquire a lost lock.
func TestWatchdog_LostLock(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	for name, lose := range map[string]func(t *testing.T, key string){
		"deleted": func(t *testing.T, key string) {
			noError(t, s.raw.Del(t.Context(), key).Err())
		},
		"new owner": func(t *testing.T, key string) {
			noError(t, s.raw.Set(t.Context(), key, "another", time.Hour).Err())
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachWatchdog(t, client, func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
				lease := must(watchdog.TryLock(t.Context(), key, stableLease))(t)
				lose(t, key)
				eventually(t, "a renewal finds it lost", func() bool { return watchdog.Renewals().Lost == 1 })
				wantLossNotified(t, lease, notify)
				if name == "deleted" && s.exists(t, key) {
					t.Error("the lock was reacquired")
				}
				if name != "deleted" {
					if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl < time.Minute {
						t.Errorf("the new owner's TTL is %v, want about 1h", ttl)
					}
				}
				time.Sleep(stableLease / 2) // past the next renewal
				if r := watchdog.Renewals(); r.Lost != 1 {
					t.Errorf("%+v: renewed after it was lost", r)
				}
				if err := lease.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) {
					t.Errorf("unlock: %v, want ErrLost", err)
				}
			})
		})
	}
}

// While the server is unresponsive, the holder is notified by the client's own clock.
func TestWatchdog_NotifiesOnExpiry(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	forEachWatchdog(t, s.open(t, redis.Config{}), func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		lease := must(watchdog.TryLock(t.Context(), key, shortLease))(t)
		noError(t, s.Faults.Pause("primary"))
		wantLossNotified(t, lease, notify)
		eventually(t, "a renewal has failed", func() bool { return watchdog.Renewals().Failed > 0 })
		noError(t, s.Faults.Resume("primary"))
	})
}

func TestWatchdog_RetriesRenewal(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	forEachWatchdog(t, s.open(t, redis.Config{}), func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		lease := must(watchdog.TryLock(t.Context(), key, stableLease))(t)
		for range 2 {
			before := watchdog.Renewals()
			cut := s.proxy.CutRequest(1)
			eventually(t, "a renewal is lost and retried", func() bool {
				r := watchdog.Renewals()
				return fired(cut) && r.Failed > before.Failed && r.Count > before.Count
			})
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Errorf("unlock: %v", err)
		}
	})
}

func TestWatchdog_NoGoroutinePerLock(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	forEachWatchdog(t, client, func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		before := runtime.NumGoroutine()
		for i := range 1000 {
			must(watchdog.TryLock(t.Context(), fmt.Sprint(key, i), time.Hour))(t)
		}
		if now := runtime.NumGoroutine(); now > before+100 {
			t.Errorf("%d goroutines before 1000 locks, %d with them", before, now)
		}
		if err := watchdog.Close(); err != nil {
			t.Error(err)
		}
	})
}

func TestWatchdog_Close(t *testing.T) {
	t.Parallel()
	s := start(t, env.Spec{})
	forEachWatchdog(t, s.open(t, redis.Config{}), func(t *testing.T, watchdog *redis.Watchdog, notify bool, key string) {
		lease := must(watchdog.TryLock(t.Context(), key, shortLease))(t)
		for range 2 {
			if err := watchdog.Close(); err != nil {
				t.Error(err)
			}
		}
		wantLossNotified(t, lease, notify)
		before := watchdog.Renewals()
		eventually(t, "the lock expires", func() bool { return !s.exists(t, key) })
		if r := watchdog.Renewals(); r != before {
			t.Errorf("renewals after Close: %+v, then %+v", before, r)
		}
		_, err := watchdog.TryLock(t.Context(), key, time.Hour)
		if !errors.Is(err, lock.ErrClosed) || lock.Kind(err) != "closed" {
			t.Errorf("lock after Close: %v (%s), want ErrClosed", err, lock.Kind(err))
		}
		if s.exists(t, key) {
			t.Error("key exists after a failed TryLock")
		}
	})
}
