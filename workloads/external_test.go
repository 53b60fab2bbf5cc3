package workloads

import (
	"errors"
	"net"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
)

// The minimal ACLs documented in env/README.md.
const (
	redisACL = "~lockcost:* +ping +info +set +setnx +get +del +unlink +pexpire +incr +eval +evalsha +script|load +wait"
	// sentinelACL includes the channels that announce a failover.
	sentinelACL = "+ping +info +subscribe +sentinel|master +sentinel|get-master-addr-by-name +sentinel|sentinels " +
		"&+switch-master &+replica-reconf-done"
)

// Paths work on external servers of every version, with mutual TLS and minimal ACLs, and
// follow a failover.
func TestPath_ExternalServers(t *testing.T) {
	envtest.Long(t)
	for _, v := range processtest.Versions() {
		t.Run(v.Name, func(t *testing.T) {
			t.Parallel() // Sentinel refreshes INFO only every ten seconds
			backend, admin := startExternalServers(t, v)
			stack := envtest.AwaitStart(t, backend, env.Spec{Replicas: 1, Sentinels: 1})
			settings := Settings{
				Prefix: "lockcost:test:", Workers: 4,
				LockSettings: LockSettings{
					OpTimeout: 10 * time.Second, TTL: time.Minute, WaitReplicas: 1, WaitTimeout: 5 * time.Second,
				},
			}
			for _, spec := range []string{
				"null", "ping", "setnx", "setnx:form=script", "setnx-wait", "setnx-wait:round-trips=2", "fencing", "idempotent",
			} {
				t.Run(spec, func(t *testing.T) { testAcquire(t, mustFind(t, spec), stack, settings) })
			}
			n := NewNamespace(stack, "test", []Path{mustFind(t, "fencing")})
			if err := errors.Join(n.Register(t.Context()), n.Close(t.Context(), slices.Values([]string{}))); err != nil {
				t.Error(err)
			}

			session := mustOpen(t, mustFind(t, "setnx"), stack, settings)
			admin.TLS = stack.Redis.TLS
			failOver(t, admin)
			awaitLockOnPromoted(t, session, admin)
		})
	}
}

// startExternalServers starts a primary, a replica and a Sentinel. It returns a backend
// with restricted users, and admin credentials.
func startExternalServers(t *testing.T, v processtest.Version) (backend external.Backend, admin env.Redis) {
	t.Helper()
	ca := processtest.NewAuthority(t, time.Now().Add(time.Hour))
	secure := ca.Redis(t, "yes", "127.0.0.1")
	users := slices.Concat(secure, []string{
		"requirepass of-admin", "masterauth of-admin", "repl-diskless-sync-delay 0", "user app on >of-app " + redisACL,
	})
	primary := processtest.RedisOf(t, v, users...)
	replica := processtest.RedisOf(t, v, append(users, "replicaof "+hostSpacePort(t, primary))...)
	sentinel := processtest.SentinelOf(t, v, append(slices.Clone(secure), "requirepass of-admin",
		"sentinel monitor mymaster "+hostSpacePort(t, primary)+" 1", "sentinel auth-pass mymaster of-admin",
		"user watcher on >of-watcher resetchannels "+sentinelACL)...)
	cert, key := ca.Issue(t, time.Now().Add(time.Hour))
	backend = external.Backend{
		Redis:     "rediss://app:of-app@" + primary,
		Sentinels: []string{"rediss://watcher:of-watcher@" + sentinel},
		TLS:       env.TLSOptions{CA: ca.File, Cert: cert, Key: key},
	}
	return backend, env.Redis{Sentinels: []string{sentinel}, Replicas: []string{replica}, Password: "of-admin",
		SentinelPassword: "of-admin"}
}

func hostSpacePort(t *testing.T, addr string) string {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return host + " " + port
}

// failOver retries SENTINEL FAILOVER until the Sentinel has discovered the replica.
func failOver(t *testing.T, admin env.Redis) {
	t.Helper()
	sentinel := redis.NewSentinelClient(admin.SentinelOptions(admin.Sentinels[0]))
	defer sentinel.Close()
	envtest.Eventually(t, "start the failover", func() error { return sentinel.Failover(t.Context(), "mymaster").Err() })
}

func awaitLockOnPromoted(t *testing.T, session *Session, admin env.Redis) {
	t.Helper()
	const key = "lockcost:test:followed"
	promoted := redis.NewClient(admin.Options(admin.Replicas[0]))
	defer promoted.Close()
	envtest.Eventually(t, "await the failover", func() error {
		lease, err := session.Locker.TryLock(t.Context(), key, time.Minute)
		if err != nil {
			return err
		}
		exists, err := promoted.Exists(t.Context(), key).Result()
		role, roleErr := promoted.Info(t.Context(), "replication").Result()
		if err = errors.Join(err, roleErr, lease.Unlock(t.Context())); err != nil {
			return err
		}
		if exists == 0 || env.ParseInfo(role)["role"] != "master" {
			return errors.New("the lock is not on the promoted replica")
		}
		return nil
	})
}
