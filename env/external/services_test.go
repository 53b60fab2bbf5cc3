package external_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

type serviceAddrs = map[*env.ServerKind][]string

// services returns the addresses of a stack's lock services for a Backend.
func services(s *env.Stack) external.Backend {
	return external.Backend{RedlockNodes: s.RedlockNodes, Services: serviceAddrs{
		etcd.Servers: s.Services["etcd"].Addrs, zookeeper.Servers: s.Services["zookeeper"].Addrs,
	}}
}

func TestServices_WithoutRedis(t *testing.T) {
	spec := env.Spec{NoRedis: true, RedlockNodes: 3, Services: env.Services{etcd.Servers: 3, zookeeper.Servers: 3}}
	stack := processtest.Start(t, spec)
	s := start(t, services(stack), spec)
	if s.Owned || s.Redis.Primary != "" || fmt.Sprint(s.RedlockNodes, s.Services) != fmt.Sprint(stack.RedlockNodes,
		stack.Services) {
		t.Errorf("got %+v; want only the given services, not owned", s)
	}
	if len(s.Nodes) != 9 {
		t.Errorf("got %d nodes, want 9", len(s.Nodes))
	}
	for _, v := range envtest.Inspect(t, s) {
		if fsync, known := v.Settings["fsync"]; known {
			t.Errorf("%s: fsync = %s, want unknown for an external server", v.Name, fsync)
		}
	}
	required := spec
	required.NoRedis = false
	wantError(t, services(stack), required, "no Redis")
	withoutQuorum(t, stack, services(stack), spec)
}

// withoutQuorum kills servers until there is no majority.
func withoutQuorum(t *testing.T, s *env.Stack, p external.Backend, spec env.Spec) {
	for service, names := range map[*env.ServerKind][]string{etcd.Servers: {"etcd-3", "etcd-2"},
		zookeeper.Servers: {"zookeeper-3", "zookeeper-2"}} {
		addrs := p.Services[service]
		envtest.Kill(t, s, names[0])
		envtest.Eventually(t, "a leader is elected", func() error {
			if envtest.Leader(t, s, service, names[0]) == "" {
				return env.ErrNoLeader
			}
			return service.Health(t.Context(), env.Access{}, addrs[0])
		})
		wantWarning(t, p, spec, service.Title+" at "+addrs[2], "is unreachable")
		envtest.Kill(t, s, names[1])
		alone := external.Backend{Services: serviceAddrs{service: addrs[:1]}}
		envtest.Eventually(t, "there is no leader", func() error {
			if _, err := service.Status(t.Context(), env.Access{}, addrs[0]); !errors.Is(err, env.ErrNoLeader) {
				return fmt.Errorf("got %v, want ErrNoLeader", err)
			}
			return nil
		})
		wantError(t, alone, env.Spec{NoRedis: true}, service.Title+" at "+addrs[0], "no quorum")
		delete(p.Services, service)
		delete(spec.Services, service)
	}
	envtest.Kill(t, s, "redlock-2")
	wantWarning(t, p, spec, "Redlock node at "+p.RedlockNodes[1], "is unreachable", "other 2 of 3")
	envtest.Kill(t, s, "redlock-1")
	wantError(t, p, spec, "Redlock node at "+p.RedlockNodes[0], "is unreachable", "only 1 of 3")
}

// wantWarning checks that p starts with one warning that has all the words, and
// that its servers can be inspected.
func wantWarning(t *testing.T, p external.Backend, spec env.Spec, words ...string) {
	t.Helper()
	s := start(t, p, spec)
	envtest.Inspect(t, s)
	if len(s.Warnings) != 1 {
		t.Fatalf("got warnings %q, want one", s.Warnings)
	}
	for _, word := range words {
		if !strings.Contains(s.Warnings[0], word) {
			t.Errorf("got %q, want it to contain %q", s.Warnings[0], word)
		}
	}
}

func TestStart_EvictionWarning(t *testing.T) {
	for _, policy := range []string{"allkeys-lru", "volatile-ttl"} {
		addr := processtest.Redis(t, "maxmemory 100mb", "maxmemory-policy "+policy)
		wantWarning(t, external.Backend{Redis: addr}, env.Spec{}, addr, policy, "evict")
	}
	for _, settings := range [][]string{{"maxmemory-policy allkeys-lru"},
		{"maxmemory 100mb", "maxmemory-policy noeviction"}} {
		s, err := external.Backend{Redis: processtest.Redis(t, settings...)}.Start(t.Context(), env.Spec{})
		if err != nil || len(s.Warnings) > 0 {
			t.Errorf("%v: got %+v, %v; want a stack without warnings", settings, s, err)
		}
	}
}

func TestServices_Mismatched(t *testing.T) {
	a := processtest.Start(t,
		env.Spec{Replicas: 1, RedlockNodes: 2, Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}})
	b := processtest.Start(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}})
	spec := env.Spec{NoRedis: true}
	of := func(service *env.ServerKind, addrs ...string) external.Backend {
		return external.Backend{Services: serviceAddrs{service: addrs}}
	}
	etcdA, etcdB := a.Services["etcd"].Addrs[0], b.Services["etcd"].Addrs[0]
	zooA, zooB := a.Services["zookeeper"].Addrs[0], b.Services["zookeeper"].Addrs[0]
	node := a.RedlockNodes[0]
	wantError(t, of(etcd.Servers, etcdA, etcdB), spec, etcdB, "not in the same ensemble")
	wantError(t, of(etcd.Servers, node), spec, node)
	wantError(t, of(etcd.Servers, "https://"+etcdA), spec, "http://")
	wantError(t, of(etcd.Servers, "http://me:"+escaped+"@"+etcdA), spec, etcdA, "has authentication disabled")
	wantError(t, of(etcd.Servers, "ftp://"+etcdA), spec, "etcd 1", "http://")
	wantError(t, of(zookeeper.Servers, zooA, zooB), spec, zooA, "standalone")
	wantError(t, of(zookeeper.Servers, node), spec, node)
	wantError(t, of(zookeeper.Servers, ""), spec, "ZooKeeper 1", "host:port")
	wantError(t, external.Backend{RedlockNodes: a.Redis.Replicas}, spec, a.Redis.Replicas[0], "is a replica")
	wantError(t, external.Backend{RedlockNodes: []string{node, node}}, spec, "the same server")
	wantError(t, external.Backend{Redis: node, RedlockNodes: []string{node}}, spec, "the same server")
	wantError(t, external.Backend{RedlockNodes: []string{etcdA}}, spec, etcdA)
	few := external.Backend{RedlockNodes: a.RedlockNodes}
	wantError(t, few, env.Spec{NoRedis: true, RedlockNodes: 3}, "2 Redlock nodes", "need 3")
	wantError(t, few, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, "no etcd")
	wantError(t, few, env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 1}}, "no ZooKeeper")
}

func TestServices_EtcdAuth(t *testing.T) {
	stack := processtest.Start(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}})
	addr := stack.Services["etcd"].Addrs[0]
	for _, step := range []struct {
		path    string
		request map[string]string
	}{
		{"/v3/auth/user/add", map[string]string{"name": "root", "password": secret}},
		{"/v3/auth/user/grant", map[string]string{"user": "root", "role": "root"}},
		{"/v3/auth/enable", map[string]string{}},
	} {
		if err := etcd.Call(t.Context(), stack.Services["etcd"], addr, step.path, step.request, &struct{}{}); err != nil {
			t.Fatalf("%s: %v", step.path, err)
		}
	}
	spec := env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}
	s := start(t, external.Backend{Services: serviceAddrs{etcd.Servers: {"http://root:" + escaped + "@" + addr}}}, spec)
	if a := s.Services["etcd"]; a.Username != "root" || a.Password != secret || s.Nodes[0].Addr != addr {
		t.Errorf("got %+v, %+v; want the credentials and address of the URL", a, s.Nodes)
	}
	envtest.Inspect(t, s)
	wantError(t, external.Backend{Services: serviceAddrs{etcd.Servers: []string{"http://root:wrong@" + addr}}}, spec,
		addr, "rejected the username or password")
	wantError(t, external.Backend{Services: serviceAddrs{etcd.Servers: []string{addr}}}, spec, addr,
		"requires authentication")
}
