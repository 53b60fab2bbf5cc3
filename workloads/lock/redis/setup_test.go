package redis_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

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
	l := proxytest.New(t, stack.Redis.Primary)
	raw := rawClient(t, stack.Redis.Primary)
	return &server{Stack: stack, raw: raw, proxy: l}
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
	client := open(t, config)
	noError(t, client.LoadScripts(t.Context()))
	return client
}

func open(t *testing.T, config redis.Config) *redis.Client {
	t.Helper()
	client, err := redis.Open(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := client.Close(); err != nil {
			t.Error(err)
		}
	})
	return client
}

// waitTimeout is generous so that WAIT succeeds on a busy machine.
const waitTimeout = 4 * time.Second

// variants lists every locker that uses a single Client.
var variants = []struct {
	name      string
	replicas  int
	tokens    bool
	newLocker func(*redis.Client) (lock.Locker, error)
}{
	{name: "setnx", newLocker: func(c *redis.Client) (lock.Locker, error) { return redis.NewSetNX(c), nil }},
	{name: "setnx form=script", newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewSetNXScript(c), nil
	}},
	{name: "setnx-wait", replicas: 1, newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewSetNXWait(c, redis.WaitOptions{Replicas: 1, Timeout: waitTimeout, RoundTrips: 1})
	}},
	{name: "setnx-wait round-trips=2", replicas: 1, newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewSetNXWait(c, redis.WaitOptions{Replicas: 1, Timeout: waitTimeout, RoundTrips: 2})
	}},
	{name: "watchdog", newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewWatchdog(c, redis.WatchdogOptions{}), nil
	}},
	{name: "watchdog notify", newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewWatchdog(c, redis.WatchdogOptions{Notify: true}), nil
	}},
	{name: "fencing-wait", replicas: 1, tokens: true, newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewFencingWait(c, prefix, redis.WaitOptions{Replicas: 1, Timeout: waitTimeout})
	}},
	{name: "fencing-wait round-trips=2", replicas: 1, tokens: true, newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewFencingWait(c, prefix, redis.WaitOptions{Replicas: 1, Timeout: waitTimeout, RoundTrips: 2})
	}},
	{name: "fencing", tokens: true, newLocker: func(c *redis.Client) (lock.Locker, error) {
		return redis.NewFencing(c, prefix), nil
	}},
	{name: "fencing external minter", tokens: true, newLocker: func(c *redis.Client) (lock.Locker, error) {
		return lock.WithMinter(redis.NewSetNX(c), new(counter)), nil
	}},
}

// forEachLocker runs test with each locker, on a key of its own.
func forEachLocker(t *testing.T, client *redis.Client, test func(t *testing.T, locker lock.Locker, key string)) {
	for _, variant := range variants {
		t.Run(variant.name, func(t *testing.T) {
			test(t, must(variant.newLocker(client))(t), prefix+t.Name())
		})
	}
}

// counter mints 1, 2, 3 and so on.
type counter struct{ atomic.Uint64 }

func (c *counter) Mint(context.Context) (uint64, error) { return c.Add(1), nil }

// must fails the test on an error: must(f())(t).
func must[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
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

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
