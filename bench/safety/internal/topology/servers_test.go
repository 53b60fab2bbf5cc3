package topology

import (
	"os"
	"testing"
	"time"

	"lockcost/bench/safety/internal/client"
	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
)

func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	os.Exit(m.Run())
}

func TestRedisLocks_WithoutTTL(t *testing.T) {
	const prefix = "test:"
	servers := NewServers(processtest.Start(t, env.Spec{}))
	defer servers.Close()
	for order, ttl := range []time.Duration{0, time.Minute} {
		if err := servers.Redis(servers.Primary()).Set(t.Context(), client.Key(prefix, int64(order)), "owner",
			ttl).Err(); err != nil {
			t.Fatal(err)
		}
	}
	locks, err := servers.redisLocks(t.Context(), servers.Primary(), Config{Prefix: prefix})
	if err != nil || !locks[0] || !locks[1] {
		t.Errorf("locks = %v, %v; want one without a TTL and one with a TTL", locks, err)
	}
}
