package workloads

import (
	"errors"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
)

func TestOpen_Cluster(t *testing.T) {
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Topology: env.TopologyCluster, Replicas: 1, RedlockNodes: 3})
	s := Settings{
		Prefix: "lockcost:test:", Workers: 4,
		LockSettings: LockSettings{OpTimeout: 10 * time.Second, TTL: time.Minute},
	}
	for _, spec := range []string{"redlock", "redisson", "redisson:lock=fenced", "redis-py"} {
		t.Run(spec, func(t *testing.T) {
			locker := mustOpen(t, mustFind(t, spec), stack, s).Locker
			for _, shard := range stack.Redis.Shards {
				key := s.Prefix + spec + env.SlotTag(shard.Slots[0].Start)
				lease, err := locker.TryLock(t.Context(), key, s.TTL)
				if err != nil {
					t.Fatal(err)
				}
				if got, want := envtest.HasKey(t, stack, shard.Primary, key), spec != "redlock"; got != want {
					t.Errorf("shard %s has the lock: %v, want %v", shard.Primary, got, want)
				}
				if _, err := locker.TryLock(t.Context(), key, s.TTL); !errors.Is(err, lock.ErrHeld) {
					t.Errorf("second TryLock = %v, want ErrHeld", err)
				}
				if err := lease.Unlock(t.Context()); err != nil {
					t.Error(err)
				}
			}
		})
	}
	for _, spec := range []string{"spring", "node-redlock", "rueidislock"} {
		if _, err := mustFind(t, spec).Open(t.Context(), stack, s); !errors.Is(err, lock.ErrUnsupported) {
			t.Errorf("%s: Open = %v, want ErrUnsupported", spec, err)
		}
	}
	t.Run("custom client that is not cluster-aware", func(t *testing.T) {
		mustOpen(t, mustFind(t, "redis-py"), stack, s) // skips if it is not installed
		cache, _ := programs.CacheDir()
		command := "cd '" + cache + "/clients/python' && env -u LOCKCOST_CLUSTER venv/bin/python redis_py.py"
		_, err := clientPath(clients.Custom("standalone", command)).Open(t.Context(), stack, s)
		if want := "must use LOCKCOST_CLUSTER"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Open = %v, want an error containing %q", err, want)
		}
	})
}
