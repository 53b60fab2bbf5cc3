package process_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/proxy"
	"lockcost/env/reexec"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

// With driverIn, this test binary is a driver: it starts a stack in that folder,
// sets a distance, prints what it has started, and waits to be killed. With
// driverNetwork the stack has a network that can be broken instead of a distance.
// With driverServices it has other lock services too.
const (
	driverIn       = "PROCESS_TEST_DRIVER_IN"
	driverNetwork  = "PROCESS_TEST_DRIVER_NETWORK"
	driverServices = "PROCESS_TEST_DRIVER_SERVICES"
)

func TestMain(m *testing.M) {
	reexec.Main(proxy.Part())
	dir := os.Getenv(driverIn)
	if dir == "" {
		os.Exit(m.Run())
	}
	if err := drive(dir); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	select {}
}

// driven is what a driver has started.
type driven struct {
	Nodes []env.Node
	Via   map[string]string
}

func drive(dir string) error {
	ctx, spec := context.Background(), envtest.Everything
	spec.Network = os.Getenv(driverNetwork) != ""
	spec.Links = !spec.Network
	if os.Getenv(driverServices) != "" {
		spec = env.Spec{Replicas: 1, Independents: 1, Services: env.Services{etcd.Servers: 3, zookeeper.Servers: 1}, Ledger: true, Links: true}
	}
	s, err := process.Provider{Dir: dir}.Start(ctx, spec)
	if err != nil {
		return err
	}
	if spec.Network {
		return json.NewEncoder(os.Stdout).Encode(driven{s.Nodes, s.Network.Redis(env.Clients[0]).Via})
	}
	if err := s.Distance.Set(ctx, 5*time.Millisecond, 5*time.Millisecond, 0); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(driven{s.Nodes, s.Distance.Via()})
}

// public returns a temporary folder that every user can enter, unlike t.TempDir.
// Some servers run as the user nobody.
func public(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "lockcost-test-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}

// empty checks that a folder is empty.
func empty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		err = fmt.Errorf("%s holds %v", dir, entries)
	}
	return err
}

// nothingIsLeft checks that no process and no file of a stack is left in a
// folder. A killed process may still be giving its memory back.
func nothingIsLeft(t *testing.T, after, dir string) {
	t.Helper()
	envtest.Eventually(t, after, func() error {
		if left := workingIn(dir); len(left) > 0 {
			return fmt.Errorf("processes %v are left", left)
		}
		return nil
	})
	if err := empty(dir); err != nil {
		t.Errorf("%s: %v", after, err)
	}
}

// workingIn returns the processes whose working directory is inside a folder. It
// finds none on systems without /proc.
func workingIn(dir string) (pids []int) {
	links, _ := filepath.Glob("/proc/[0-9]*/cwd")
	for _, l := range links {
		cwd, err := os.Readlink(l)
		if errors.Is(err, fs.ErrNotExist) || !strings.HasPrefix(cwd, dir+"/") {
			continue
		}
		pid, _ := strconv.Atoi(strings.Split(l, "/")[2])
		pids = append(pids, pid)
	}
	return pids
}
