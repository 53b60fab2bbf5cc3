package assembly_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/internal/assembly"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

func addrInUse(t *testing.T) string {
	t.Helper()
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	return l.Addr().String()
}

func TestBackend_RetriesPortInUse(t *testing.T) {
	taken := addrInUse(t)
	forEachBackend(t, func(t *testing.T, start starter) {
		for name, c := range map[string]struct {
			spec        env.Spec
			first, last int // the ports to test, in the order of their allocation
		}{
			"primary and ledger": {env.Spec{Ledger: true}, 1, 2},
			"etcd":               {env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, 1, 2},
			// Only the leader listens for followers, and the last server becomes it.
			"ZooKeeper": {env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 3}}, 7, 9},
		} {
			for i := c.first; i <= c.last; i++ {
				t.Run(fmt.Sprintf("%s, port %d", name, i), func(t *testing.T) {
					envtest.Weekly(t, "container", "ZooKeeper")
					calls := 0
					assembly.ReplaceFreeAddr(t, func() (string, error) {
						calls++
						if calls == i {
							return taken, nil
						}
						return assembly.FreeAddr()
					})
					start(t, c.spec)
					if calls < 2*c.last {
						t.Errorf("tried %d ports, want a retry", calls)
					}
				})
			}
		}
	})
}

func TestStart_PortAlwaysInUse(t *testing.T) {
	taken := addrInUse(t)
	assembly.ReplaceFreeAddr(t, func() (string, error) { return taken, nil })
	_, err := process.Backend{}.Start(t.Context(), env.Spec{})
	processtest.SkipIfMissing(t, err)
	if !errors.Is(err, assembly.ErrPortInUse) || !strings.Contains(err.Error(), "primary") {
		t.Errorf("got %v, want ErrPortInUse for the primary", err)
	}
}
