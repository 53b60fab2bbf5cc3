package redis_test

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// shortLease is renewed every 100 ms.
const shortLease = 300 * time.Millisecond

// stableLease is for tests in which the lease must not expire. It survives a stall of 1 s.
const stableLease = 1500 * time.Millisecond

// forEachWatchdog runs test with and without Notify. Each has its own server, so that it can
// count the commands.
func forEachWatchdog(t *testing.T, test func(t *testing.T, s *server, watchdog *redis.Watchdog)) {
	t.Parallel()
	for _, notify := range []bool{false, true} {
		t.Run(fmt.Sprintf("notify=%v", notify), func(t *testing.T) {
			t.Parallel()
			s := start(t, env.Spec{})
			watchdog := redis.NewWatchdog(s.open(t, redis.Config{}), redis.WatchdogOptions{Notify: notify})
			defer watchdog.Close()
			test(t, s, watchdog)
		})
	}
}

// wantLossNotified waits for the end of the holder's context or, without Notify, checks that
// the lease is not monitored.
func wantLossNotified(t *testing.T, lease lock.Lease) {
	t.Helper()
	notify := strings.Contains(t.Name(), "notify=true")
	if monitored := lease.Alive() != nil; monitored != notify {
		t.Fatalf("lease is monitored: %v, want %v", monitored, notify)
	}
	if notify {
		ctx, done := lock.Hold(t.Context(), lease)
		defer done()
		eventually(t, "the holder is notified", func() bool { return ctx.Err() != nil })
		wantKind(t, context.Cause(ctx), "lost")
	}
}

// The lock outlasts its TTL, although renewals get lost.
func TestWatchdog_Renews(t *testing.T) {
	forEachWatchdog(t, func(t *testing.T, s *server, watchdog *redis.Watchdog) {
		lease := must(watchdog.TryLock(t.Context(), prefix, stableLease))(t)
		for range 2 {
			cut, before := s.proxy.CutRequest(1), s.calls(t, "pexpire")
			eventually(t, "a renewal is lost and retried", func() bool { return fired(cut) && s.calls(t, "pexpire") > before })
		}
		eventually(t, "renewed beyond its TTL", func() bool { return s.calls(t, "pexpire") >= 4 })
		wantLock(t, watchdog, prefix, "held")
		if alive := lease.Alive(); alive != nil && alive.Err() != nil {
			t.Errorf("Alive() canceled with %v while the lock is held", context.Cause(alive))
		}
		noError(t, lease.Unlock(t.Context()))
	})
}

func TestWatchdog_NoRenewalAfterUnlock(t *testing.T) {
	forEachWatchdog(t, func(t *testing.T, s *server, watchdog *redis.Watchdog) {
		for i := range 20 {
			lease := must(watchdog.TryLock(t.Context(), prefix, 9*time.Millisecond))(t)
			time.Sleep(time.Duration(i) * 500 * time.Microsecond) // unlock before, between and during renewals
			if err := lease.Unlock(t.Context()); err != nil && !errors.Is(err, lock.ErrLost) {
				t.Fatal(err)
			}
			calls := s.calls(t, "evalsha")
			time.Sleep(12 * time.Millisecond)              // four renewal intervals
			if n := s.calls(t, "evalsha") - calls; n > 1 { // one may have been in flight
				t.Fatalf("got %d renewals after the release, want none", n)
			}
		}
	})
}

// A renewal in flight during Unlock does not bring the key back.
func TestWatchdog_UnlockDuringRenewal(t *testing.T) {
	forEachWatchdog(t, func(t *testing.T, s *server, watchdog *redis.Watchdog) {
		eventually(t, "a renewal is answered before the release", func() bool {
			lease := must(watchdog.TryLock(t.Context(), prefix, 3*time.Second))(t)
			// After the pause, the server executes the queued commands in order.
			noError(t, s.raw.ClientPause(t.Context(), 1500*time.Millisecond).Err())
			time.Sleep(1200 * time.Millisecond) // past the first renewal
			s.wantGone(t, prefix, lease.Unlock(t.Context()), "")
			return s.calls(t, "pexpire") > 0
		})
	})
}

// A renewal neither reacquires a deleted lock nor touches another owner's, and is the last one.
func TestWatchdog_LostLock(t *testing.T) {
	forEachWatchdog(t, func(t *testing.T, s *server, watchdog *redis.Watchdog) {
		deleted := must(watchdog.TryLock(t.Context(), "deleted", stableLease))(t)
		taken := must(watchdog.TryLock(t.Context(), "taken", stableLease))(t)
		must(s.raw.TxPipelined(t.Context(), func(tx goredis.Pipeliner) error {
			tx.Del(t.Context(), "deleted")
			tx.Set(t.Context(), "taken", "another", time.Hour)
			return tx.ConfigResetStat(t.Context()).Err()
		}))(t)
		eventually(t, "renewals find both lost", func() bool { return s.calls(t, "evalsha") >= 2 })
		wantLossNotified(t, deleted)
		wantLossNotified(t, taken)
		time.Sleep(stableLease / 2) // past the next renewal
		if n := s.calls(t, "evalsha"); n != 2 {
			t.Errorf("got %d renewals, want one for each lock", n)
		}
		s.wantGone(t, "deleted", deleted.Unlock(t.Context()), "lost")
		wantKind(t, taken.Unlock(t.Context()), "lost")
		if ttl := must(s.raw.PTTL(t.Context(), "taken").Result())(t); ttl < time.Minute {
			t.Errorf("the new owner's TTL is %v, want about 1h", ttl)
		}
	})
}

// While the server is unresponsive, the holder is notified by the client's own clock.
func TestWatchdog_NotifiesOnExpiry(t *testing.T) {
	forEachWatchdog(t, func(t *testing.T, s *server, watchdog *redis.Watchdog) {
		lease := must(watchdog.TryLock(t.Context(), prefix, shortLease))(t)
		noError(t, s.Faults.Pause("primary"))
		wantLossNotified(t, lease)
		noError(t, s.Faults.Resume("primary"))
	})
}

// A stalled renewal does not delay those of other locks.
func TestWatchdog_StalledRenewal(t *testing.T) {
	envtest.Long(t)
	t.Parallel()
	c := startCluster(t, processtest.Installed, time.Minute)
	watchdog := redis.NewWatchdog(c.open(t), redis.WatchdogOptions{Notify: true})
	defer watchdog.Close()
	stalled := must(watchdog.TryLock(t.Context(), c.newKey(0), stableLease))(t)
	other := must(watchdog.TryLock(t.Context(), c.newKey(1), stableLease))(t)
	primary := c.NodeAt(c.shards[0].Primary).Name
	noError(t, c.Faults.Pause(primary))
	eventually(t, "the stalled lease expires", func() bool { return stalled.Alive().Err() != nil })
	if n := (&server{raw: c.primary(t, 1)}).calls(t, "pexpire"); n < 2 {
		t.Errorf("the other lock was renewed %d times meanwhile, want at least 2", n)
	}
	noError(t, other.Unlock(t.Context()))
	noError(t, c.Faults.Resume(primary))
}

func TestWatchdog_NoGoroutinePerLock(t *testing.T) {
	watchdog := redis.NewWatchdog(start(t, env.Spec{}).open(t, redis.Config{}), redis.WatchdogOptions{Notify: true})
	defer watchdog.Close()
	before := runtime.NumGoroutine()
	for i := range 300 {
		must(watchdog.TryLock(t.Context(), fmt.Sprint(prefix, i), time.Hour))(t)
	}
	if now := runtime.NumGoroutine(); now > before+100 {
		t.Errorf("%d goroutines before 300 locks, %d with them", before, now)
	}
}

func TestWatchdog_Close(t *testing.T) {
	forEachWatchdog(t, func(t *testing.T, s *server, watchdog *redis.Watchdog) {
		lease := must(watchdog.TryLock(t.Context(), prefix, shortLease))(t)
		noError(t, watchdog.Close())
		wantLossNotified(t, lease)
		eventually(t, "the lock expires", func() bool { return !s.exists(t, prefix) })
		s.failsWith("closed")(t, watchdog, prefix)
	})
}
