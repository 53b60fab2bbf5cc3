package redis_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy"
	"lockcost/env/proxy/proxytest"
	"lockcost/env/reexec"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/locktest"
	"lockcost/workloads/lock/redis"
)

// The stack's proxies run in a re-executed child process.
func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}

const prefix = "lockcost:test:"

// testTimeout bounds waits that are expected to succeed.
const testTimeout = 30 * time.Second

// server is a Redis stack with a fault-injecting proxy in front of its primary.
type server struct {
	*env.Stack
	raw   *goredis.Client // bypasses the proxy
	proxy *proxytest.Proxy
}

func start(t *testing.T, spec env.Spec) *server {
	t.Helper()
	stack := processtest.Start(t, spec)
	return &server{Stack: stack, raw: rawClient(t, stack.Redis.Primary), proxy: proxytest.New(t, stack.Redis.Primary)}
}

// startWithReplica starts a primary and a replica that is online.
func startWithReplica(t *testing.T) *server {
	t.Helper()
	return start(t, env.Spec{Replicas: 1})
}

func rawClient(t *testing.T, addr string) *goredis.Client {
	t.Helper()
	raw := goredis.NewClient(&goredis.Options{Addr: addr, DisableIdentity: true, Protocol: 2})
	t.Cleanup(func() { raw.Close() })
	return raw
}

// open returns a client that by default connects through the proxy with a pool of 4.
func (s *server) open(t *testing.T, config redis.Config) *redis.Client {
	t.Helper()
	if config.Primary == "" {
		config.Primary = s.proxy.Addr()
	}
	if config.PoolSize == 0 {
		config.PoolSize = 4
	}
	if config.ResolveTimeout == 0 { // a busy machine can stall for longer than the default, and the lock then remains
		config.ResolveTimeout = testTimeout
	}
	client := open(t, config)
	noError(t, client.LoadScripts(t.Context()))
	return client
}

func open(t *testing.T, config redis.Config) *redis.Client {
	t.Helper()
	client := must(redis.Open(t.Context(), config))(t)
	t.Cleanup(func() { noError(t, client.Close()) })
	return client
}

// waitTimeout is generous so that WAIT succeeds on a busy machine.
const waitTimeout = 4 * time.Second

// lockers returns every locker that uses a single Client, by name.
func lockers(t *testing.T, c *redis.Client) map[string]lock.Locker {
	all := waitLockers(t, c, waitTimeout)
	all["setnx"] = redis.NewSetNX(c)
	all["script"] = redis.NewSetNXScript(c)
	all["watchdog"] = redis.NewWatchdog(c, redis.WatchdogOptions{})
	all["watchdog-notify"] = redis.NewWatchdog(c, redis.WatchdogOptions{Notify: true})
	all["fencing"] = redis.NewFencing(c, prefix)
	all["minter"] = lock.WithMinter(redis.NewSetNX(c), new(counter))
	return all
}

// waitLockers returns the lockers that use WAIT, pipelined and not.
func waitLockers(t *testing.T, c *redis.Client, timeout time.Duration) map[string]lock.Locker {
	all := map[string]lock.Locker{}
	for _, roundTrips := range []int{1, 2} {
		options := redis.WaitOptions{Replicas: 1, Timeout: timeout, RoundTrips: roundTrips}
		all[fmt.Sprint("setnx-wait-", roundTrips)] = must(redis.NewSetNXWait(c, options))(t)
		all[fmt.Sprint("fencing-wait-", roundTrips)] = must(redis.NewFencingWait(c, prefix, options))(t)
	}
	return all
}

// A lockerTest tests one locker, on a key of its own that ends with the locker's name.
type lockerTest func(t *testing.T, locker lock.Locker, key string)

func forEach(t *testing.T, lockers map[string]lock.Locker, test lockerTest) {
	for name, locker := range lockers {
		t.Run(name, func(t *testing.T) { test(t, locker, prefix+t.Name()) })
	}
}

func forEachLocker(t *testing.T, client *redis.Client, test lockerTest) {
	forEach(t, lockers(t, client), test)
}

// forEachWait runs test with every locker that uses WAIT, with a short timeout.
func forEachWait(t *testing.T, client *redis.Client, test lockerTest) {
	forEach(t, waitLockers(t, client, 20*time.Millisecond), test)
}

// counter mints 1, 2, 3 and so on.
type counter struct{ atomic.Uint64 }

func (c *counter) Mint(context.Context) (uint64, error) { return c.Add(1), nil }

// must fails the test on an error: must(f())(t).
func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		noError(t, err)
		return value
	}
}

// lockDroppingReplies calls TryLock while the proxy drops the replies with the given
// ascending numbers. It retries if replies were coalesced and the last drop did not fire.
func (s *server) lockDroppingReplies(t *testing.T, locker lock.Locker, key string, numbers ...int) (lock.Lease, error) {
	t.Helper()
	for {
		var fired <-chan struct{}
		for _, n := range numbers {
			fired = s.proxy.CutReply(n)
		}
		lease, err := locker.TryLock(t.Context(), key, 30*time.Second)
		select {
		case <-fired:
			return lease, err
		default:
			s.proxy.Heal()
		}
		if err == nil {
			noError(t, lease.Unlock(t.Context()))
		}
	}
}

func (s *server) exists(t *testing.T, key string) bool {
	t.Helper()
	return must(s.raw.Exists(t.Context(), key).Result())(t) == 1
}

// eventually adapts envtest.Eventually to a condition that has no details to report.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	envtest.Eventually(t, what, func() error {
		if !holds() {
			return errors.New("timed out")
		}
		return nil
	})
}

// infoField returns one field of the primary's INFO.
func (s *server) infoField(t *testing.T, name string) string {
	t.Helper()
	return env.ParseInfo(must(s.raw.Info(t.Context(), "everything").Result())(t))[name]
}

var noError, wantKind = locktest.NoError, locktest.WantKind

// wantLock takes and releases a lock, and checks the kind of error; "" means a grant.
func wantLock(t *testing.T, locker lock.Locker, key, want string) {
	t.Helper()
	lease, err := locker.TryLock(t.Context(), key, time.Minute)
	wantKind(t, err, want)
	if err == nil {
		noError(t, lease.Unlock(t.Context()))
	}
}

// wantExclusive takes a lock, checks that it is not granted again, and releases it.
func wantExclusive(t *testing.T, locker lock.Locker, key string) {
	t.Helper()
	lease := must(locker.TryLock(t.Context(), key, time.Minute))(t)
	wantLock(t, locker, key, "held")
	noError(t, lease.Unlock(t.Context()))
}

// wantGone checks the kind of err, and that the operation has left no lock.
func (s *server) wantGone(t *testing.T, key string, err error, kind string) {
	t.Helper()
	wantKind(t, err, kind)
	if s.exists(t, key) {
		t.Errorf("%s exists after the error %v, want no lock", key, err)
	}
}

// failsWith returns a test that TryLock fails with the given kind and leaves no lock.
func (s *server) failsWith(kind string) lockerTest {
	return func(t *testing.T, locker lock.Locker, key string) {
		t.Helper()
		_, err := locker.TryLock(t.Context(), key, time.Minute)
		s.wantGone(t, key, err, kind)
	}
}

// wantError checks that err has exactly the formatted message. "..." stands for any text
// within the line: the wording of Redis and go-redis differs between versions.
func wantError(t *testing.T, err error, format string, args ...any) {
	t.Helper()
	want := fmt.Sprintf(format, args...)
	pattern := regexp.MustCompile("^" + strings.ReplaceAll(regexp.QuoteMeta(want), `\.\.\.`, ".*") + "$")
	if err == nil || !pattern.MatchString(err.Error()) {
		t.Errorf("error:\ngot  %v\nwant %s", err, want)
	}
}
