package external_test

import (
	"net"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
)

func TestStart_ClusterWithoutSlots(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		addr := processtest.RedisOf(t, v, "cluster-enabled yes", "cluster-port "+processtest.OtherPort)
		wantError(t, external.Backend{Redis: addr}, env.Spec{}, addr, "Redis Cluster")
	})
}

func TestStart_SentinelAsRedis(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		wantError(t, external.Backend{Redis: processtest.SentinelOf(t, v)}, env.Spec{}, "pass it with --sentinel")
	})
}

func TestStart_ProtectedMode(t *testing.T) {
	ip := nonLoopbackIP(t)
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		_, port, err := net.SplitHostPort(processtest.RedisOf(t, v, "bind 0.0.0.0", "protected-mode yes"))
		if err != nil {
			t.Fatal(err)
		}
		addr := net.JoinHostPort(ip, port)
		wantError(t, external.Backend{Redis: addr}, env.Spec{}, addr, "protected mode")
	})
}

// nonLoopbackIP returns an address of this machine that is not loopback.
func nonLoopbackIP(t *testing.T) string {
	t.Helper()
	all, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.To4() != nil && n.IP.IsGlobalUnicast() {
			return n.IP.String()
		}
	}
	envtest.Missing(t, "this machine has no address but loopback")
	return ""
}

// twemproxy disconnects on SELECT and on AUTH with a user, which must not be mistaken for TLS.
func TestStart_TwemproxyHandshake(t *testing.T) {
	addr := processtest.Twemproxy(t, processtest.Redis(t))
	for _, url := range []string{"redis://" + addr + "/2", "redis://user:" + escaped + "@" + addr} {
		wantError(t, external.Backend{Redis: url}, env.Spec{}, addr, "no user name or database number")
	}
}
