package container_test

import (
	"testing"

	"lockcost/env"
	"lockcost/env/internal/containertest"
	"lockcost/workloads/lock/zookeeper"

	"github.com/moby/moby/client"
)

func TestStart_ContainerIDs(t *testing.T) {
	cli := docker(t)
	s := containertest.Start(t, allKinds)
	if s.Backend != "container" {
		t.Errorf("Backend = %q, want container", s.Backend)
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

// In Apache's image, ZooKeeper is in another directory than in Debian.
func TestStart_ApacheZooKeeperLayout(t *testing.T) {
	p := containertest.Backend(zookeeper.Servers)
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
