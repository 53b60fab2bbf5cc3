package workloads

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock"
)

// Every library excludes a second holder, and reports a lost lock on release.
func TestLibraries_AcquireAndLoss(t *testing.T) {
	envtest.Long(t)
	settings := Settings{
		Prefix: "lockcost:client:", Workers: 4, Nodes: map[string]int{"zookeeper": 1},
		LockSettings: LockSettings{
			OpTimeout: 10 * time.Second, TTL: 30 * time.Second, WaitReplicas: 1, WaitTimeout: 5 * time.Second,
		},
	}
	settings.Clients = new(Clients) // one JVM per path instead of one per session
	defer settings.Clients.Close()
	specs := []string{"redisson", "redisson:lock=fenced", "redisson:lease=fixed", "spring", "curator", "redis-py",
		"node-redlock", "rueidislock"}
	need := env.Spec{Replicas: 1}
	for _, spec := range specs {
		need = need.Merge(mustFind(t, spec).Needs(settings))
	}
	stack := processtest.Start(t, need)
	admin := redis.NewClient(stack.Redis.Options(stack.Redis.Primary))
	defer admin.Close()
	for _, spec := range specs {
		t.Run(spec, func(t *testing.T) {
			path := mustFind(t, spec)
			session := mustOpen(t, path, stack, settings)
			testAcquire(t, path, stack, settings)
			testBlocking(t, session, settings)
			if path.Service() != Redis {
				return
			}
			key := settings.Prefix + "gone"
			lease, err := session.Locker.TryLock(t.Context(), key, settings.TTL)
			if err != nil {
				t.Fatal(err)
			}
			if fenced := spec == "redisson:lock=fenced"; (lease.Token() > 0) != fenced {
				t.Errorf("Token() = %d, want nonzero: %v", lease.Token(), fenced)
			}
			if deleted := admin.Del(t.Context(), path.StoredKey(settings.Prefix, key)).Val(); deleted != 1 {
				t.Errorf("DEL of StoredKey removed %d keys, want 1", deleted)
			}
			if spec == "rueidislock" { // it learns of the loss from an invalidation message
				select {
				case <-lease.Alive().Done():
				case <-time.After(envtest.Timeout):
					t.Error("the holder was not notified")
				}
			}
			if err := lease.Unlock(t.Context()); !errors.Is(err, lock.ErrLost) {
				t.Errorf("Unlock of a deleted lock = %v, want ErrLost", err)
			}
		})
	}
}

// testBlocking checks that a library's blocking call gives up after its timeout, and gets a lock
// that is released meanwhile.
func testBlocking(t *testing.T, session *Session, s Settings) {
	const timeout = 600 * time.Millisecond
	key := s.Prefix + "blocking"
	first, err := session.Locker.TryLock(t.Context(), key, s.TTL)
	if err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	_, err = session.adapter.Blocking(timeout).TryLock(t.Context(), key, s.TTL)
	if took := time.Since(began); !errors.Is(err, lock.ErrHeld) || took < timeout/3 {
		t.Errorf("waiting for a held lock: got %v after %v, want ErrHeld after about %v", err, took, timeout)
	}
	if err := first.Unlock(t.Context()); err != nil {
		t.Fatal(err)
	}
	// On a busy machine, a waiter of rueidislock 1.0.80 misses about one release in 1000. The library starts its cleanup
	// goroutine before it counts a failed attempt, so that goroutine can mistake the attempt for a released lock and
	// unregister the waiter.
	envtest.Retry(t, func(t *testing.T, times *envtest.Times) {
		key := key + rand.Text()
		first, err := session.Locker.TryLock(t.Context(), key, s.TTL)
		if err != nil {
			t.Fatal(err)
		}
		released := make(chan error, 1)
		time.AfterFunc(timeout/2, func() { released <- first.Unlock(t.Context()) })
		second, err := session.adapter.Blocking(s.TTL/2).TryLock(t.Context(), key, s.TTL)
		if err == nil {
			err = second.Unlock(t.Context())
		} else if errors.Is(err, lock.ErrHeld) {
			times.Errorf("the waiter did not get a released lock within half of its lease")
			err = nil
		}
		if err = errors.Join(err, <-released); err != nil {
			t.Error(err)
		}
	})
}

// twemproxy has no SCRIPT LOAD, which Redisson needs unless its script cache is off.
func TestRedisson_BehindTwemproxy(t *testing.T) {
	envtest.Long(t)
	stack := &env.Stack{Redis: env.Redis{Primary: processtest.Twemproxy(t, processtest.Redis(t))}}
	var err error
	if stack.Redis.Unavailable, err = env.Probe(t.Context(), stack.Redis); err != nil {
		t.Fatal(err)
	}
	settings := Settings{
		Prefix: "lockcost:proxy:", Workers: 1,
		LockSettings: LockSettings{OpTimeout: 10 * time.Second, TTL: 30 * time.Second},
	}
	path := mustFind(t, "redisson")
	if err := path.Probe(t.Context(), stack, settings); !errors.Is(err, lock.ErrUnsupported) {
		t.Errorf("with the script cache: got %v, want %v", err, lock.ErrUnsupported)
	}
	file := filepath.Join(t.TempDir(), "redisson.yaml")
	if err := os.WriteFile(file, []byte("useScriptCache: false\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	session := mustOpen(t, path.WithConfig(file), stack, settings)
	lease, err := session.Locker.TryLock(t.Context(), settings.Prefix+"order", settings.TTL)
	if err == nil {
		err = lease.Unlock(t.Context())
	}
	if err != nil {
		t.Errorf("without the script cache: got %v, want a lock", err)
	}
}

// A config file applies, except for its server addresses.
func TestLibraries_ConfigFile(t *testing.T) {
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 3})
	settings := Settings{
		Prefix: "lockcost:settings:", Workers: 1,
		LockSettings: LockSettings{OpTimeout: 10 * time.Second, TTL: 30 * time.Second, WaitTimeout: 5 * time.Second},
	}
	for spec, c := range map[string]struct {
		text string
		ttl  time.Duration
	}{
		"redisson": {"lockWatchdogTimeout: 20000\nsingleServerConfig:\n  address: redis://192.0.2.1:1\n  password: theirs\n" +
			"  retryInterval: 1500\n  pingTimeout: 1000\ncodec: !<org.redisson.codec.JsonJacksonCodec> {}\n", 20 * time.Second},
		"redisson:lease=fixed": {"lockWatchdogTimeout: 20000\nsentinelServersConfig:\n  masterName: theirs\n" +
			"  sentinelAddresses: [redis://192.0.2.1:1]\n  password: theirs\n  timeout: 2000\n", 20 * time.Second},
		"redis-py":     {`{"client": {"host": "192.0.2.1", "port": 1}, "lock": {"timeout": 20}}`, 20 * time.Second},
		"node-redlock": {`{"client": {"sentinels": [{"host": "192.0.2.1", "port": 1}], "name": "theirs"}}`, settings.TTL},
	} {
		t.Run(spec, func(t *testing.T) {
			file := filepath.Join(t.TempDir(), "settings")
			if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
				t.Fatal(err)
			}
			session := mustOpen(t, mustFind(t, spec).WithConfig(file), stack, settings)
			lease, err := session.Locker.TryLock(t.Context(), settings.Prefix+spec, settings.TTL)
			if err != nil {
				t.Fatal(err)
			}
			if ttl := lease.(interface{ LeaseTime() time.Duration }).LeaseTime(); ttl != c.ttl {
				t.Errorf("TTL = %v, want %v", ttl, c.ttl)
			}
			if err := lease.Unlock(t.Context()); err != nil {
				t.Error(err)
			}
		})
	}
}
