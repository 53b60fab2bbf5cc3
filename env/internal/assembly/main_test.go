package assembly_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/internal/containertest"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}

// A starter starts a stack that ends with the test.
type starter func(testing.TB, env.Spec) *env.Stack

// forEachBackend runs a test on processes and on containers.
func forEachBackend(t *testing.T, test func(*testing.T, starter)) {
	t.Run("process", func(t *testing.T) { test(t, processtest.Start) })
	t.Run("container", func(t *testing.T) { test(t, containertest.Start) })
}

// lockServices returns n servers of each ensemble. Only make test-all installs them.
func lockServices(t *testing.T, n int) env.Services {
	if envtest.Short(t) {
		return nil
	}
	return env.Services{etcd.Servers: n, zookeeper.Servers: n}
}

// setAndWait writes a key to the primary and returns how many replicas
// acknowledge it.
func setAndWait(t *testing.T, s *env.Stack, key string, timeout time.Duration) (int64, error) {
	t.Helper()
	conn := envtest.Client(t, s, s.Redis.Primary).Conn()
	defer conn.Close()
	if err := conn.Set(t.Context(), key, "value", 0).Err(); err != nil {
		return 0, err
	}
	return conn.Wait(t.Context(), len(s.Redis.Replicas), timeout).Result()
}

// replicationInfo returns that section of INFO. It uses a new client, because a
// server closes its connections when a Sentinel changes its role.
func replicationInfo(t *testing.T, s *env.Stack, addr string) (map[string]string, error) {
	t.Helper()
	return env.ReadInfo(t.Context(), envtest.Client(t, s, addr), "replication")
}

// awaitFailover waits until every Sentinel announces a replica as the primary. It
// returns the address that the driver uses.
func awaitFailover(t *testing.T, s *env.Stack) (promoted string) {
	t.Helper()
	err := s.Redis.AwaitSentinels(t.Context(), envtest.Timeout, func(addr string) bool {
		if !slices.Contains(s.Redis.Replicas, addr) {
			return false
		}
		promoted = addr
		info, err := replicationInfo(t, s, addr)
		return err == nil && info["role"] == "master"
	})
	if err != nil {
		t.Fatal(err)
	}
	return promoted
}
