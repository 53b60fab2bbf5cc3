package process

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"lockcost/env"
	"lockcost/env/internal/assembly"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

func TestStart_InaccessibleDir(t *testing.T) {
	requirePrograms(t, env.Spec{Ledger: true})
	if os.Geteuid() != 0 {
		t.Skip("MariaDB drops privileges only under root")
	}
	dir := t.TempDir()
	if err := os.Chmod(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	s, err := Provider{Dir: dir}.Start(t.Context(), env.Spec{Ledger: true})
	if err == nil {
		t.Fatal(s.Close())
	}
	if text := err.Error(); !strings.Contains(text, dir) || !strings.Contains(text, "TMPDIR") {
		t.Error(text)
	}
}

func TestStart_MissingDir(t *testing.T) {
	_, err := Provider{Dir: filepath.Join(t.TempDir(), "missing")}.Start(t.Context(), env.Spec{Replicas: 1})
	if err == nil || !strings.Contains(err.Error(), "TMPDIR") {
		t.Errorf("%v", err)
	}
}

func TestStart_RetriesPortInUse(t *testing.T) {
	requirePrograms(t, env.Spec{Ledger: true})
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	busyPort := listener.Addr().(*net.TCPAddr).Port
	for i := range int32(2) { // the primary's port, then the ledger's
		var calls atomic.Int32
		p := Provider{port: func() (int, error) {
			if calls.Add(1) == i+1 {
				return busyPort, nil
			}
			return assembly.FreePort()
		}}
		s, err := p.Start(t.Context(), env.Spec{Ledger: true})
		if err != nil {
			t.Errorf("start %d: %v", i, err)
			continue
		}
		if calls.Load() <= int32(len(s.Nodes)) {
			t.Errorf("start %d: no retry although the port was in use", i)
		}
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Each port of etcd and ZooKeeper may be taken: those for clients, and those for
// the other servers.
func TestStart_RetriesEnsemblePortInUse(t *testing.T) {
	requirePrograms(t, env.Spec{Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}})
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	for _, c := range []struct {
		what  string
		spec  env.Spec
		ports int32 // how many the stack needs
		first int32 // the first port to test
	}{
		{"etcd", env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, 2, 0},
		// Only the leader listens for followers, and the last server becomes it.
		{"ZooKeeper", env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 3}}, 9, 6},
	} {
		for i := c.first; i < c.ports; i++ {
			var calls atomic.Int32
			p := Provider{port: func() (int, error) {
				if calls.Add(1) == i+1 {
					return listener.Addr().(*net.TCPAddr).Port, nil
				}
				return assembly.FreePort()
			}}
			s, err := p.Start(t.Context(), c.spec)
			if err != nil {
				t.Errorf("%s, port %d: %v", c.what, i, err)
				continue
			}
			if calls.Load() < 2*c.ports {
				t.Errorf("%s, port %d: no retry although the port was in use", c.what, i)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
	}
}

func TestStart_PortAlwaysInUse(t *testing.T) {
	requirePrograms(t, env.Spec{})
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	tries := 0
	p := Provider{Dir: t.TempDir(), port: func() (int, error) {
		tries++
		return listener.Addr().(*net.TCPAddr).Port, nil
	}}
	if s, err := p.Start(t.Context(), env.Spec{}); err == nil {
		t.Fatal(s.Close())
	}
	if tries < 2 {
		t.Errorf("tried %d ports", tries)
	}
}
