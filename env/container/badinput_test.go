package container_test

import (
	"errors"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/container"
	"lockcost/env/envtest"
	"lockcost/env/internal/containertest"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

func TestStart_EngineUnavailable(t *testing.T) {
	absent := "unix://" + filepath.Join(t.TempDir(), "docker.sock")
	for host, want := range map[string]string{
		absent:                 absent + " does not answer",
		"tcp://127.0.0.1:1":    "tcp://127.0.0.1:1 does not answer",
		"tcp://192.0.2.1:2375": "is another machine",
		"ssh://me@192.0.2.1":   "is another machine",
		"nonsense":             "unable to parse docker host",
	} {
		t.Run(host, func(t *testing.T) {
			t.Setenv("DOCKER_HOST", host)
			_, err := containertest.Backend().Start(t.Context(), env.Spec{})
			var unavailable *container.UnavailableError
			if !errors.As(err, &unavailable) || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
				t.Errorf("got %v, want an UnavailableError with %q", err, want)
			}
		})
	}
}

func TestStart_SocketPermissionDenied(t *testing.T) {
	if os.Geteuid() != 0 {
		envtest.Missing(t, "dropping privileges requires root")
	}
	socket := filepath.Join(processtest.PublicDir(t), "docker.sock")
	l, err := net.Listen("unix", socket)
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := os.Chmod(socket, 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), roleVariable+"="+nobody, "DOCKER_HOST=unix://"+socket)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "join its group") {
		t.Errorf("without permission: %s (%v)", out, err)
	}
}

func TestStart_MissingImage(t *testing.T) {
	docker(t)
	const image = "localhost:1/lockcost-test:missing"
	for name, c := range map[string]struct {
		breakImage func(p *container.Backend)
		affected   env.Spec
		unaffected env.Spec
	}{
		"Redis": {func(p *container.Backend) {
			p.RedisImage = image
		}, env.Spec{NoRedis: true, RedlockNodes: 1}, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}},
		"ledger":    {func(p *container.Backend) { p.LedgerImage = image }, allKinds, env.Spec{}},
		"etcd":      {func(p *container.Backend) { p.ServiceImages["etcd"] = image }, allKinds, env.Spec{}},
		"ZooKeeper": {func(p *container.Backend) { p.ServiceImages["zookeeper"] = image }, allKinds, env.Spec{}},
	} {
		t.Run(name, func(t *testing.T) {
			var steps []string
			p := containertest.Backend(etcd.Servers, zookeeper.Servers)
			p.Progress = func(s string) { steps = append(steps, s) }
			c.breakImage(&p)
			_, err := p.Start(t.Context(), c.affected)
			var missing *container.MissingImageError
			if !errors.As(err, &missing) {
				t.Fatalf("got %v, want a MissingImageError", err)
			}
			if missing.Image != image {
				containertest.SkipIfMissing(t, err)
			}
			for _, want := range []string{image, "connection refused", "env/container/image/build",
				"--image redis=localhost/lockcost:bookworm"} {
				if !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want it to contain %q", err, want)
				}
			}
			if len(steps) == 0 || steps[len(steps)-1] != "pulling "+image {
				t.Errorf("progress: %q", steps)
			}
			containertest.StartWith(t, p, c.unaffected) // it does not need the missing image
		})
	}
}

func TestStart_UnusableImage(t *testing.T) {
	cli := docker(t)
	base := containertest.Backend(etcd.Servers, zookeeper.Servers)
	redis := func(command string) string { return commit(t, cli, base.RedisImage, command) }
	script := func(body string) string {
		const path = "/usr/local/sbin/redis-server"
		return redis(`printf '#!/bin/sh\n` + body + `\n' >` + path + "; chmod +x " + path)
	}
	zoo := func(command string) string { return commit(t, cli, base.ServiceImages["zookeeper"], command) }
	for name, c := range map[string]struct {
		spec  env.Spec
		image string
		want  []string
	}{
		"wrong platform": {env.Spec{}, load(t, cli, "s390x"), []string{"is for linux/s390x, and this engine runs linux/",
			"docker pull --platform"}},
		"without a shell": {env.Spec{}, load(t, cli, ""), []string{"primary", `"/bin/sh"`}},
		"without Redis": {env.Spec{},
			redis("rm -f /usr/bin/redis-server /usr/bin/valkey-server /usr/local/bin/redis-server /usr/local/bin/valkey-server"),
			[]string{"primary", "no redis-server or valkey-server in image"}},
		"without etcd": {env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 3}}, load(t, cli, ""),
			[]string{"etcd-", "no etcd in image"}},
		"without Java": {env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 3}},
			zoo("rm -f $(command -v java)"), []string{"zookeeper-", "no java in image"}},
		"without ZooKeeper": {env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 1}},
			zoo("rm -rf /usr/share/java/zookeeper.jar /apache-zookeeper-*"), []string{"zookeeper-1", "no zookeeper.jar"}},
		"never ready": {env.Spec{},
			script("echo hanging; exec sleep 600"),
			[]string{"primary", "not ready after 5s", "last lines of its log:\n  hanging"}},
		"server exits": {env.Spec{},
			script("echo crashing; exit 3"),
			[]string{"primary", "exited: exit status 3", "crashing"}},
	} {
		t.Run(name, func(t *testing.T) {
			p := containertest.Backend()
			p.RedisImage, p.ServiceImages = c.image, map[string]string{"etcd": c.image, "zookeeper": c.image}
			s, err := p.WithTimeout(5*time.Second).Start(t.Context(), c.spec)
			if err == nil {
				_ = s.Close()
			}
			for _, want := range c.want {
				if err == nil || !strings.Contains(err.Error(), want) {
					t.Errorf("got %v, want it to contain %q", err, want)
				}
			}
		})
	}
}
