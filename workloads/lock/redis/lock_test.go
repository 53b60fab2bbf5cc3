package redis_test

import (
	"context"
	"errors"
	"fmt"
	"path"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

func TestLockers(t *testing.T) {
	t.Parallel()
	s := startWithReplica(t)
	noError(t, s.raw.ConfigResetStat(t.Context()).Err())
	client := s.open(t, redis.Config{})
	noError(t, prepareAndCheck(t, client, redis.Requirements{Path: "all", Replicas: 1, Tokens: true, Prefix: prefix}))
	t.Run("LockAndUnlock", func(t *testing.T) { forEachLocker(t, client, s.testLockAndUnlock) })
	if n := s.infoField(t, "total_error_replies"); n != "0" {
		t.Errorf("got %s error replies, want none", n)
	}
	for name, test := range map[string]lockerTest{
		"CommandsSent":      s.testCommandsSent,
		"InvalidTTL":        s.testInvalidTTL,
		"UnlockAfterExpiry": s.testUnlockAfterExpiry,
		"Tokens":            s.testTokens,
		"InvalidCounter":    s.testInvalidCounter,
		"CanceledContext":   s.testCanceledContext,
		"ErrorReplies":      s.testErrorReplies,
		"EmptyScriptCache":  s.withoutScripts(wantExclusive),
	} {
		t.Run(name, func(t *testing.T) { forEachLocker(t, client, test) })
	}
	t.Run("OnReplica", func(t *testing.T) {
		forEachLocker(t, open(t, redis.Config{Redis: env.Redis{Primary: s.Redis.Replicas[0]}}), s.failsWith("redis-readonly"))
	})
}

func (s *server) testLockAndUnlock(t *testing.T, locker lock.Locker, key string) {
	lease := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
	if ttl := must(s.raw.PTTL(t.Context(), key).Result())(t); ttl <= 0 || ttl > 30*time.Second {
		t.Errorf("TTL of %v, want up to 30s", ttl)
	}
	wantLock(t, locker, key, "held")
	s.wantGone(t, key, lease.Unlock(t.Context()), "")
	wantKind(t, lease.Unlock(t.Context()), "lost")
	wantLock(t, locker, key, "")
}

// The commands are what is measured, so any change to them must be deliberate.
func (s *server) testCommandsSent(t *testing.T, locker lock.Locker, key string) {
	want := map[string]string{ // per lock and unlock
		"setnx":           "set 1, evalsha 1",
		"script":          "setnx 1, pexpire 1, evalsha 2",
		"setnx-wait":      "set 1, wait 1, evalsha 1",
		"watchdog":        "set 1, evalsha 1",
		"watchdog-notify": "set 1, evalsha 1",
		"fencing":         "set 1, evalsha 2, incr 1",
		"fencing-wait":    "set 1, wait 1, evalsha 2, incr 1",
		"minter":          "set 1, evalsha 1",
	}[strings.TrimRight(path.Base(key), "-12")]
	got := ""
	for range 3 { // a reconnect adds handshake commands, and an empty script cache EVAL
		got = s.commandsOf(t, locker, key)
		if got == want {
			return
		}
	}
	t.Errorf("sent %s, want %s", got, want)
}

// commandsOf returns the call counts for one lock and unlock.
func (s *server) commandsOf(t *testing.T, locker lock.Locker, key string) string {
	t.Helper()
	noError(t, s.raw.ConfigResetStat(t.Context()).Err())
	wantLock(t, locker, key, "")
	var sent []string
	for _, command := range []string{"ping", "set", "setnx", "pexpire", "wait", "eval", "evalsha", "script|load",
		"incr", "multi", "client|setinfo", "hello"} {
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

func (s *server) testInvalidTTL(t *testing.T, locker lock.Locker, key string) {
	for _, ttl := range []time.Duration{-time.Second, 0, time.Millisecond - 1} {
		_, err := locker.TryLock(t.Context(), key, ttl)
		wantError(t, err, "...TTL of %v is below...", ttl)
		s.wantGone(t, key, err, "other")
	}
}

func (s *server) testUnlockAfterExpiry(t *testing.T, locker lock.Locker, key string) {
	first := must(locker.TryLock(t.Context(), key, time.Millisecond))(t)
	eventually(t, "the first lock expires", func() bool { return !s.exists(t, key) })
	second := must(locker.TryLock(t.Context(), key, 30*time.Second))(t)
	wantKind(t, first.Unlock(t.Context()), "lost")
	noError(t, second.Unlock(t.Context())) // it would be lost if the first had deleted it
}

// Tokens increase, and all fencing lockers share one counter.
func (s *server) testTokens(t *testing.T, locker lock.Locker, key string) {
	var last, step uint64
	switch name := path.Base(key); {
	case strings.HasPrefix(name, "fencing"):
		last, step = uint64(must(s.raw.Incr(t.Context(), redis.CounterKey(prefix)).Result())(t)), 1
	case name == "minter":
		step = 1
	}
	for range 5 {
		lease := must(locker.TryLock(t.Context(), key, time.Minute))(t)
		last += step
		if lease.Token() != last {
			t.Errorf("got token %d, want %d", lease.Token(), last)
		}
		noError(t, lease.Unlock(t.Context()))
	}
}

// A script that fails half way has written the lock already.
func (s *server) testInvalidCounter(t *testing.T, locker lock.Locker, key string) {
	defer s.raw.Del(t.Context(), redis.CounterKey(prefix))
	for value, kind := range map[string]string{"not a number": "redis-error", "-2": "other"} {
		noError(t, s.raw.Set(t.Context(), redis.CounterKey(prefix), value, 0).Err())
		if !strings.HasPrefix(path.Base(key), "fencing") {
			kind = "" // it does not use the counter
		}
		wantLock(t, locker, key, kind)
		s.wantGone(t, key, nil, "")
	}
}

// A canceled context prevents a lock, but not an unlock.
func (s *server) testCanceledContext(t *testing.T, locker lock.Locker, key string) {
	ctx, cancel := context.WithCancel(t.Context())
	lease := must(locker.TryLock(ctx, key, 30*time.Second))(t)
	cancel()
	s.wantGone(t, key, lease.Unlock(ctx), "")
	wantKind(t, lease.Unlock(ctx), "lost")
	_, err := locker.TryLock(ctx, key, 30*time.Second)
	s.wantGone(t, key, err, "canceled")
}

// Each error code has its own kind.
func (s *server) testErrorReplies(t *testing.T, locker lock.Locker, key string) {
	for setting, kind := range map[string]string{"maxmemory": "redis-oom", "min-replicas-to-write": "redis-noreplicas"} {
		noError(t, s.raw.ConfigSet(t.Context(), setting, "5").Err())
		s.failsWith(kind)(t, locker, key)
		noError(t, s.raw.ConfigSet(t.Context(), setting, "0").Err())
	}
}

// withoutScripts runs test as on a restarted server or a promoted replica, which has none of
// our scripts.
func (s *server) withoutScripts(test lockerTest) lockerTest {
	return func(t *testing.T, locker lock.Locker, key string) {
		noError(t, s.raw.ScriptFlush(t.Context()).Err())
		test(t, locker, key)
	}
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

// minterFunc is a lock.Minter.
type minterFunc func() (uint64, error)

func (f minterFunc) Mint(context.Context) (uint64, error) { return f() }

// The lock is released even if the context ends while the minter fails.
func TestWithMinter_ReleasesOnError(t *testing.T) {
	s := start(t, env.Spec{})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	errNoToken := errors.New("sequence is out of order")
	_, err := lock.WithMinter(redis.NewSetNX(s.open(t, redis.Config{})), minterFunc(func() (uint64, error) {
		cancel()
		return 0, errNoToken
	})).TryLock(ctx, prefix, 30*time.Second)
	s.wantGone(t, prefix, err, "mint")
	if !errors.Is(err, errNoToken) {
		t.Errorf("got %v, want it to wrap %q", err, errNoToken)
	}
}

func TestControls_LockNothing(t *testing.T) {
	s := start(t, env.Spec{})
	controls := map[string]lock.Locker{"null": lock.Null{}, "ping": redis.NewPing(s.open(t, redis.Config{}))}
	forEach(t, controls, func(t *testing.T, locker lock.Locker, key string) {
		lease, err := locker.TryLock(t.Context(), key, time.Minute)
		s.wantGone(t, key, err, "")
		if err == nil && lease.Token() != 0 {
			t.Errorf("got token %d, want 0", lease.Token())
		}
		wantLock(t, locker, key, "")
	})
}
