package workloads

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"lockcost/env"
	"lockcost/env/process/processtest"
)

// Check rejects a server that lacks a feature, but only for the paths that need it.
func TestCheck_UnsupportedServers(t *testing.T) {
	settings := Settings{
		Prefix: "lockcost:refused:", Workers: 4,
		LockSettings: LockSettings{OpTimeout: 10 * time.Second, WaitReplicas: 1, WaitTimeout: 5 * time.Second},
	}
	waiting := []string{"setnx-wait", "setnx-wait:round-trips=2", "combined"}
	others := []string{"setnx", "setnx:form=script", "watchdog", "fencing", "idempotent"}
	standalone := processtest.Redis(t)
	cluster := processtest.Redis(t, "cluster-enabled yes", "cluster-port "+processtest.OtherPort)
	const clusterNode = " is a Redis Cluster node, but was given as a standalone server"
	for name, c := range map[string]struct {
		addr   string
		others bool   // whether paths without WAIT are accepted
		want   string // PATH and ADDR are replaced
	}{
		"no replicas": {standalone, true, "too few replicas are online: PATH needs 1, and ADDR has 0; start more"},
		"no WAIT": {processtest.Redis(t, `rename-command WAIT ""`), true,
			"PATH needs WAIT, which ADDR lacks (unknown command)"},
		"Cluster": {cluster, false, "ADDR" + clusterNode},
	} {
		t.Run(name, func(t *testing.T) {
			stack := &env.Stack{Redis: env.Redis{Primary: c.addr}}
			want := func(spec string) string { return strings.NewReplacer("PATH", spec, "ADDR", c.addr).Replace(c.want) }
			for _, spec := range waiting {
				mustReject(t, mustFind(t, spec), stack, settings, want(spec))
			}
			for _, spec := range others {
				if !c.others {
					mustReject(t, mustFind(t, spec), stack, settings, want(spec))
					continue
				}
				p := mustFind(t, spec)
				if err := p.Check(t.Context(), mustOpen(t, p, stack, settings), settings); err != nil {
					t.Errorf("%s: %v", spec, err)
				}
			}
			mustHaveNoKeys(t, c.addr)
		})
	}
	// A Cluster node cannot be a Redlock node.
	nodes := []string{standalone, processtest.Redis(t), cluster}
	mustReject(t, mustFind(t, "redlock"), &env.Stack{RedlockNodes: nodes}, settings, cluster+clusterNode)
}

func TestRedlock_NodeDown(t *testing.T) {
	down, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	down.Close()
	nodes := []string{processtest.Redis(t), down.Addr().String(), processtest.Redis(t)}
	stack := &env.Stack{RedlockNodes: nodes}
	settings := Settings{
		Prefix: "lockcost:down:", Workers: 4,
		LockSettings: LockSettings{OpTimeout: 10 * time.Second},
	}
	p := mustFind(t, "redlock")
	session := mustOpen(t, p, stack, settings)
	if err := p.Check(t.Context(), session, settings); err != nil {
		t.Error(err)
	}
	const key = "lockcost:down:1"
	if _, err := session.Locker.TryLock(t.Context(), key, time.Minute); err != nil {
		t.Fatal(err)
	}
	if err := NewNamespace(stack, "down", nil).removeFrom(t.Context(), RedlockNodes,
		[]string{key}); err != nil {
		t.Error(err)
	}
	mustHaveNoKeys(t, nodes[0])
	mustHaveNoKeys(t, nodes[2])

	stack.RedlockNodes = []string{nodes[0], nodes[1], "127.0.0.1:1"}
	if session, err := p.Open(t.Context(), stack, settings); err == nil {
		t.Errorf("Open succeeded without a quorum, want an error (Close: %v)", session.Close())
	}
}

// mustReject checks that p.Check fails with the message want.
func mustReject(t *testing.T, p Path, stack *env.Stack, s Settings, want string) {
	t.Helper()
	if err := p.Check(t.Context(), mustOpen(t, p, stack, s), s); err == nil || err.Error() != want {
		t.Errorf("%s:\ngot  %v\nwant %s", p.Label(), err, want)
	}
}

func mustHaveNoKeys(t *testing.T, addr string) {
	t.Helper()
	c := redis.NewClient(&redis.Options{Addr: addr, DisableIdentity: true, Protocol: 2})
	defer c.Close()
	if n, err := c.DBSize(t.Context()).Result(); err != nil || n != 0 {
		t.Errorf("DBSIZE = %d, %v, want 0", n, err)
	}
}
