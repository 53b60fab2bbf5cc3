package container_test

import (
	"errors"
	"net"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/internal/assembly"
	"lockcost/env/internal/containertest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"

	"github.com/moby/moby/client"
)

func TestStart_ContainerIDs(t *testing.T) {
	cli := docker(t)
	s := containertest.Start(t, allKinds)
	if s.Provider != "container" {
		t.Errorf("Provider = %q, want container", s.Provider)
	}
	for _, n := range s.Nodes {
		found, err := cli.ContainerInspect(t.Context(), n.Container, client.ContainerInspectOptions{})
		if err != nil {
			t.Errorf("%s: %v", n.Name, err)
			continue
		}
		if n.PID != 0 && n.PID != found.Container.State.Pid {
			t.Errorf("%s: PID = %d, want %d", n.Name, n.PID, found.Container.State.Pid)
		}
		if cmd := found.Container.Config.Cmd; len(cmd) > 0 {
			t.Errorf("%s is started with the image's own arguments %q", n.Name, cmd)
		}
	}
}

func TestStart_PortInUse(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	taken := l.Addr().(*net.TCPAddr).Port
	calls := 0
	s := containertest.StartWith(t, containertest.Provider().WithPort(func() (int, error) {
		if calls++; calls == 1 {
			return taken, nil
		}
		return assembly.FreePort()
	}), env.Spec{})
	if calls != 2 || s.Redis.Primary == l.Addr().String() {
		t.Errorf("tried %d ports and started on %s, want one retry", calls, s.Redis.Primary)
	}
	_, err = containertest.Provider().WithPort(func() (int, error) { return taken, nil }).Start(t.Context(), env.Spec{})
	if !errors.Is(err, assembly.ErrPortInUse) || !strings.Contains(err.Error(), "primary") {
		t.Errorf("got %v, want ErrPortInUse for the primary", err)
	}
}

func TestStart_EnsemblePortInUse(t *testing.T) {
	l, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	taken := l.Addr().(*net.TCPAddr).Port
	for name, c := range map[string]struct {
		spec  env.Spec
		which int
		ports int // how many ports one start needs
	}{
		"etcd, clients":      {env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, 1, 2},
		"etcd, peers":        {env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, 2, 2},
		"ZooKeeper, clients": {env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 1}}, 1, 3},
	} {
		t.Run(name, func(t *testing.T) {
			calls := 0
			containertest.StartWith(t, containertest.Provider(c.spec.Services.Enabled()...).WithPort(func() (int, error) {
				if calls++; calls == c.which {
					return taken, nil
				}
				return assembly.FreePort()
			}), c.spec)
			if calls < 2*c.ports {
				t.Errorf("tried %d ports, want a retry", calls)
			}
		})
	}
}

// In Apache's image, ZooKeeper is in another directory than in Debian.
func TestStart_ApacheZooKeeperLayout(t *testing.T) {
	p := containertest.Provider(zookeeper.Servers)
	p.ServiceImages["zookeeper"] = commit(t, docker(t), p.ServiceImages["zookeeper"], `lib=/apache-zookeeper-3.8.0-bin/lib
		[ ! -e /usr/share/java/zookeeper.jar ] || {
			mkdir -p $lib
			mv /usr/share/java/zookeeper.jar $lib/zookeeper-3.8.0.jar
			mv /usr/share/java/slf4j-simple.jar $lib
		}`)
	s := containertest.StartWith(t, p, env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 1}})
	if err := zookeeper.Servers.Health(t.Context(), s.Services["zookeeper"], s.Nodes[0].Addr); err != nil {
		t.Error(err)
	}
}

func TestClose_PausedContainer(t *testing.T) {
	cli := docker(t)
	isolateCache(t)
	s := containertest.Start(t, env.Spec{})
	if _, err := cli.ContainerPause(t.Context(), s.Nodes[0].Container, client.ContainerPauseOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if items := leftovers(t, cli); len(items) > 0 {
		t.Errorf("leftovers: %q", items)
	}
}
