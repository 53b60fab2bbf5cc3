package external_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

type serviceAddrs = map[*env.Service][]string

// services returns the addresses of a stack's lock services for a Provider.
func services(s *env.Stack) external.Provider {
	return external.Provider{RedlockNodes: s.RedlockNodes, Services: serviceAddrs{
		etcd.Servers: s.Services["etcd"].Addrs, zookeeper.Servers: s.Services["zookeeper"].Addrs,
	}}
}

func TestServices_WithoutRedis(t *testing.T) {
	spec := env.Spec{NoRedis: true, RedlockNodes: 3, Services: env.Services{etcd.Servers: 3, zookeeper.Servers: 3}}
	stack := processtest.Start(t, spec)
	s, err := services(stack).Start(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if s.Owned || s.Redis.Primary != "" || fmt.Sprint(s.RedlockNodes, s.Services) != fmt.Sprint(stack.RedlockNodes,
		stack.Services) {
		t.Errorf("got %+v; want only the given services, not owned", s)
	}
	servers, err := env.Inspect(t.Context(), s)
	if err != nil || len(servers) != 9 {
		t.Fatalf("got %d servers and error %v, want 9 and no error", len(servers), err)
	}
	for i, v := range servers {
		if v.Version == "" || v.Name != stack.Nodes[i].Name {
			t.Errorf("got %+v; want its name and a version", v)
		}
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
func withoutQuorum(t *testing.T, s *env.Stack, p external.Provider, spec env.Spec) {
	kill := func(nodes ...string) {
		t.Helper()
		for _, n := range nodes {
			if err := s.Faults.Kill(n); err != nil {
				t.Fatal(err)
			}
		}
	}
	for service, names := range map[*env.Service][]string{etcd.Servers: {"etcd-3", "etcd-2"},
		zookeeper.Servers: {"zookeeper-3", "zookeeper-2"}} {
		addrs := p.Services[service]
		kill(names[0])
		envtest.Eventually(t, "a leader is elected", func() error {
			return errors.Join(service.Health(t.Context(), env.Access{}, addrs[0]), checkLeader(t, service, addrs[:2]))
		})
		wantWarning(t, p, spec, service.Title+" at "+addrs[2], "is unreachable")
		kill(names[1])
		alone := external.Provider{Services: serviceAddrs{service: addrs[:1]}}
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
	kill("redlock-2")
	wantWarning(t, p, spec, "Redlock node at "+p.RedlockNodes[1], "is unreachable", "other 2 of 3")
	kill("redlock-1")
	wantError(t, p, spec, "Redlock node at "+p.RedlockNodes[0], "is unreachable", "only 1 of 3")
}

// checkLeader checks that all the servers know a leader, and that it is one of them. For a
// moment after their leader is killed, its followers still report that they follow it.
func checkLeader(t *testing.T, service *env.Service, addrs []string) error {
	elected := false
	for _, addr := range addrs {
		member, err := service.Status(t.Context(), env.Access{}, addr)
		if err != nil {
			return err
		}
		elected = elected || member.Leader
	}
	if !elected {
		return env.ErrNoLeader
	}
	return nil
}

// wantWarning checks that p starts with one warning that has all the words, and
// that its servers can be inspected.
func wantWarning(t *testing.T, p external.Provider, spec env.Spec, words ...string) {
	t.Helper()
	s, err := p.Start(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := env.Inspect(t.Context(), s); err != nil {
		t.Error(err)
	}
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
		wantWarning(t, external.Provider{Redis: addr}, env.Spec{}, addr, policy, "evict")
	}
	for _, settings := range [][]string{{"maxmemory-policy allkeys-lru"},
		{"maxmemory 100mb", "maxmemory-policy noeviction"}} {
		s, err := external.Provider{Redis: processtest.Redis(t, settings...)}.Start(t.Context(), env.Spec{})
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
	for name, c := range map[string]struct {
		p    external.Provider
		want []string
	}{
		"two clusters": {external.Provider{Services: serviceAddrs{etcd.Servers: slices.Concat(
			a.Services["etcd"].Addrs, b.Services["etcd"].Addrs)}},
			[]string{b.Services["etcd"].Addrs[0], "not in the same ensemble"}},
		"two ensembles": {external.Provider{Services: serviceAddrs{zookeeper.Servers: slices.Concat(
			a.Services["zookeeper"].Addrs, b.Services["zookeeper"].Addrs)}},
			[]string{a.Services["zookeeper"].Addrs[0], "standalone"}},
		"a replica": {external.Provider{RedlockNodes: a.Redis.Replicas},
			[]string{a.Redis.Replicas[0], "is a replica"}},
		"one server twice": {external.Provider{RedlockNodes: []string{a.RedlockNodes[0], a.RedlockNodes[0]}},
			[]string{"the same server"}},
		"the primary again": {external.Provider{Redis: a.Redis.Primary, RedlockNodes: []string{a.Redis.Primary}},
			[]string{"the same server"}},
		"a Redis as etcd": {external.Provider{Services: serviceAddrs{etcd.Servers: a.RedlockNodes[:1]}},
			[]string{a.RedlockNodes[0]}},
		"a Redis for ZooKeeper": {external.Provider{Services: serviceAddrs{zookeeper.Servers: a.RedlockNodes[:1]}},
			[]string{a.RedlockNodes[0]}},
		"etcd as a Redis": {external.Provider{RedlockNodes: a.Services["etcd"].Addrs},
			[]string{a.Services["etcd"].Addrs[0]}},
		"TLS with plain etcd": {external.Provider{Services: serviceAddrs{etcd.Servers: []string{"https://" +
			a.Services["etcd"].Addrs[0]}}}, []string{"http://"}},
		"user without auth": {external.Provider{Services: serviceAddrs{etcd.Servers: []string{"http://me:" + escaped +
			"@" + a.Services["etcd"].Addrs[0]}}}, []string{a.Services["etcd"].Addrs[0], "has authentication disabled"}},
		"unknown scheme": {external.Provider{Services: serviceAddrs{etcd.Servers: []string{"ftp://" +
			a.Services["etcd"].Addrs[0]}}}, []string{"etcd 1", "http://"}},
		"no host": {external.Provider{Services: serviceAddrs{zookeeper.Servers: []string{""}}},
			[]string{"ZooKeeper 1", "host:port"}},
	} {
		t.Run(name, func(t *testing.T) { wantError(t, c.p, spec, c.want...) })
	}
	few := external.Provider{RedlockNodes: a.RedlockNodes}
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
	s, err := external.Provider{Services: serviceAddrs{etcd.Servers: []string{"http://root:" + escaped + "@" +
		addr}}}.Start(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	if a := s.Services["etcd"]; a.Username != "root" || a.Password != secret || s.Nodes[0].Addr != addr {
		t.Errorf("got %+v, %+v; want the credentials and address of the URL", a, s.Nodes)
	}
	if _, err := env.Inspect(t.Context(), s); err != nil {
		t.Error(err)
	}
	wantError(t, external.Provider{Services: serviceAddrs{etcd.Servers: []string{"http://root:wrong@" + addr}}}, spec,
		addr, "rejected the username or password")
	wantError(t, external.Provider{Services: serviceAddrs{etcd.Servers: []string{addr}}}, spec, addr,
		"requires authentication")
}
