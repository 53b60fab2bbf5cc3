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

func TestLockers_LockAndUnlock(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl <= 0 || ttl > 30*time.Second {
			t.Errorf("TTL of %v, want up to 30s", ttl)
		}
		if _, err := locker.TryLock(t.Context(), key, time.Second); !errors.Is(err, lock.ErrHeld) {
			t.Errorf("second lock: %v, want ErrHeld", err)
		}
		if err := lease.Unlock(t.Context()); err != nil {
			t.Errorf("unlock: %v", err)
		}
		if s.exists(t, key) {
			t.Error("key still exists after unlock")
		}
		if err := lease.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) {
			t.Errorf("second unlock: %v, want ErrLost", err)
		}
		again := must(locker.TryLock(t.Context(), key, time.Second))(t)
		if err := again.Unlock(t.Context()); err != nil {
			t.Error(err)
		}
	})
}

// The commands are what is measured, so any change to them must be deliberate.
func TestLockers_CommandsSent(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	sent := map[string]string{ // per lock and unlock
		"setnx":                      "set 1, evalsha 1",
		"setnx form=script":          "setnx 1, pexpire 1, evalsha 2",
		"setnx-wait":                 "set 1, wait 1, evalsha 1",
		"setnx-wait round-trips=2":   "set 1, wait 1, evalsha 1",
		"watchdog":                   "set 1, evalsha 1",
		"watchdog notify":            "set 1, evalsha 1",
		"fencing":                    "set 1, evalsha 2, incr 1",
		"fencing-wait":               "set 1, wait 1, evalsha 2, incr 1",
		"fencing-wait round-trips=2": "set 1, wait 1, evalsha 2, incr 1",
		"fencing external minter":    "set 1, evalsha 1",
	}
	counted := []string{"ping", "set", "setnx", "pexpire", "wait", "eval", "evalsha", "script|load", "incr", "multi",
		"client|setinfo", "hello"}
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		_, name, _ := strings.Cut(key, "/")
		want := sent[strings.ReplaceAll(name, "_", " ")]
		got := ""
		for range 3 { // a reconnect adds handshake commands
			if got = s.commandsOf(t, counted, locker, key); got == want {
				return
			}
		}
		t.Errorf("sent %s, want %s", got, want)
	})
}

// commandsOf returns the call counts for one lock and unlock.
func (s *server) commandsOf(t *testing.T, counted []string, locker lock.Locker, key string) string {
	t.Helper()
	noError(t, s.raw.ConfigResetStat(t.Context()).Err())
	lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
	noError(t, lease.Unlock(t.Context()))
	var sent []string
	for _, command := range counted {
		if n := s.calls(t, command); n > 0 {
			sent = append(sent, fmt.Sprint(command, " ", n))
		}
	}
	return strings.Join(sent, ", ")
}

// calls returns how often the primary has executed command.
func (s *server) calls(t *testing.T, command string) (n int) {
	t.Helper()
	_, _ = fmt.Sscanf(s.infoField(t, "cmdstat_"+command), "calls=%d", &n) // there is none before the first call
	return n
}

func TestTryLock_SendsPX(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	locker := redis.NewSetNX(client)
	noError(t, s.raw.ConfigSet(t.Context(), "slowlog-log-slower-than", "0").Err())
	for ttl, px := range map[time.Duration]string{
		30 * time.Second:               "30000",
		1500*time.Microsecond + 1:      "2", // a lock must not end before its holder believes
		time.Millisecond:               "1",
		time.Hour + time.Millisecond/2: "3600001",
		9 * time.Second / 4:            "2250",
		24 * time.Hour * 365:           "31536000000",
	} {
		key := prefix + "px:" + px
		must(locker.TryLock(t.Context(), key, ttl))(t)
		found := false
		for _, entry := range must(s.raw.SlowLogGet(t.Context(), 10).Result())(t) {
			a := entry.Args
			found = found || len(a) == 6 && a[0] == "set" && a[1] == key && a[3] == "nx" && a[4] == "px" && a[5] == px
		}
		if !found {
			t.Errorf("TTL of %v: no SET with NX PX %s", ttl, px)
		}
	}
}

func TestTryLock_InvalidTTL(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		for _, ttl := range []time.Duration{-time.Second, 0, time.Millisecond - 1} {
			_, err := locker.TryLock(t.Context(), key, ttl)
			wantError(t, err, "...TTL of %v is below...", ttl)
		}
		if s.exists(t, key) {
			t.Error("key was written")
		}
	})
}

func TestUnlock_AfterExpiry(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	forEachLocker(t, client, func(t *testing.T, locker lock.Locker, key string) {
		first := must(locker.TryLock(t.Context(), key, time.Millisecond))(t)
		eventually(t, "the first lock expires", func() bool { return !s.exists(t, key) })
		second := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
		if err := first.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) {
			t.Errorf("unlock of the expired lock: %v, want ErrLost", err)
		}
		if !s.exists(t, key) {
			t.Error("the other's lock was deleted")
		}
		if err := second.Unlock(t.Context()); err != nil {
			t.Errorf("unlock by the other: %v", err)
		}
	})
}

func TestFencing_TokensIncrease(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	for _, variant := range variants {
		t.Run(variant.name, func(t *testing.T) {
			locker := must(variant.newLocker(client))(t)
			var last uint64
			for range 20 {
				lease := must(locker.TryLock(t.Context(), prefix+t.Name(), time.Second))(t)
				if variant.tokens && lease.Token() <= last {
					t.Errorf("got token %d, want more than %d", lease.Token(), last)
				}
				if !variant.tokens && lease.Token() != 0 {
					t.Errorf("token %d of a locker that mints none", lease.Token())
				}
				last = lease.Token()
				noError(t, lease.Unlock(t.Context()))
			}
		})
	}
}

func TestFencingWait_SharesCounter(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	var last uint64
	for range 5 {
		for _, locker := range []lock.Locker{
			redis.NewFencing(client, prefix),
			must(redis.NewFencingWait(client, prefix, redis.WaitOptions{Replicas: 1, Timeout: waitTimeout}))(t),
		} {
			lease := must(locker.TryLock(t.Context(), prefix+"key", 30*time.Second))(t)
			if lease.Token() <= last {
				t.Errorf("got token %d, want more than %d", lease.Token(), last)
			}
			last = lease.Token()
			noError(t, lease.Unlock(t.Context()))
		}
	}
}

// failingMinter calls cancel, if set, and fails.
type failingMinter struct{ cancel context.CancelFunc }

var errNoToken = errors.New("sequence is out of order")

func (m failingMinter) Mint(context.Context) (uint64, error) {
	if m.cancel != nil {
		m.cancel()
	}
	return 0, errNoToken
}

func TestWithMinter_ReleasesOnError(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	for _, name := range []string{"fails", "fails and cancels"} {
		t.Run(name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			var minter failingMinter
			if name != "fails" {
				minter.cancel = cancel
			}
			key := prefix + t.Name()
			locker := lock.WithMinter(redis.NewSetNX(client), minter)
			_, err := locker.TryLock(ctx, key, 30*time.Second)
			if !errors.Is(err, lock.ErrMint) || !errors.Is(err, errNoToken) {
				t.Errorf("got %v, want ErrMint wrapping %q", err, errNoToken)
			}
			if s.exists(t, key) {
				t.Error("the lock was not released")
			}
		})
	}
}

// A script that fails half way has written the lock already.
func TestFencing_InvalidCounter(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	for _, variant := range variants {
		if !variant.tokens || strings.Contains(variant.name, "external minter") {
			continue
		}
		for _, value := range []string{"not a number", "-2"} {
			t.Run(variant.name+" "+value, func(t *testing.T) {
				noError(t, s.raw.Set(t.Context(), redis.CounterKey(prefix), value, 0).Err())
				key := prefix + t.Name()
				if _, err := must(variant.newLocker(client))(t).TryLock(t.Context(), key, 30*time.Second); err == nil ||
					errors.Is(err, lock.ErrHeld) {
					t.Errorf("got %v, want another failure", err)
				}
				if s.exists(t, key) {
					t.Error("the lock was not released")
				}
			})
		}
	}
}

// A restarted server, or a promoted replica, has none of our scripts.
func TestLockers_EmptyScriptCache(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	client := s.open(t, redis.Config{})
	withoutScripts := func(test func(t *testing.T, locker lock.Locker, key string)) func(*testing.T, lock.Locker, string) {
		return func(t *testing.T, locker lock.Locker, key string) {
			noError(t, s.raw.ScriptFlush(t.Context()).Err())
			test(t, locker, key)
		}
	}
	forEachLocker(t, client, withoutScripts(func(t *testing.T, locker lock.Locker, key string) {
		if err := must(locker.TryLock(t.Context(), key, 30*time.Second))(t).Unlock(t.Context()); err != nil {
			t.Error(err)
		}
	}))
	s.pauseReplica(t)
	forEachWait(t, client, withoutScripts(s.wantUnreplicated)) // a WAIT after NOSCRIPT must not count
}

func TestControls_WriteNoKeys(t *testing.T) {
	s := start(t, env.Spec{})
	client := s.open(t, redis.Config{})
	for name, locker := range map[string]lock.Locker{"null": lock.Null{}, "ping": redis.NewPing(client)} {
		for range 2 { // nothing is locked
			lease, err := locker.TryLock(t.Context(), prefix+name, time.Second)
			if err != nil {
				t.Fatalf("%s: %v", name, err)
			}
			if lease.Token() != 0 {
				t.Errorf("%s: got token %d, want 0", name, lease.Token())
			}
			if err := lease.Unlock(t.Context()); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if n := must(s.raw.DBSize(t.Context()).Result())(t); n != 0 {
		t.Errorf("%d keys were written", n)
	}
}
