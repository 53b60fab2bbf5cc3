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

// With driverMode set, the test binary starts a stack with added RTTs,
// prints it, and waits to be killed.
const driverMode = "PROCESS_TEST_DRIVER"

func TestMain(m *testing.M) {
	reexec.Main(proxy.Worker())
	if os.Getenv(driverMode) == "" {
		os.Exit(m.Run())
	}
	if err := drive(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	select {}
}

// fullSpec is a stack with all kinds of servers, except the lock services.
var fullSpec = env.Spec{Replicas: 2, Sentinels: 3, Ledger: true, DownAfter: 500 * time.Millisecond}

// driverState is what a driver has started.
type driverState struct {
	Nodes  []env.Node
	NATMap map[string]string
}

func drive() error {
	ctx := context.Background()
	spec := fullSpec
	spec.Delays = true
	if os.Getenv(driverMode) == "services" {
		spec.Services = env.Services{etcd.Servers: 1, zookeeper.Servers: 1}
	}
	s, err := process.Backend{}.Start(ctx, spec)
	if err != nil {
		return err
	}
	if err := s.Delayer.Set(ctx, 20*time.Millisecond, 20*time.Millisecond); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(driverState{s.Nodes, s.Delayer.NATMap()})
}

// checkEmpty checks that a directory is empty.
func checkEmpty(dir string) error {
	entries, err := os.ReadDir(dir)
	if err == nil && len(entries) > 0 {
		err = fmt.Errorf("%s holds %v", dir, entries)
	}
	return err
}

// assertNoLeftovers checks that no process and no file of a stack is left in a
// directory. A killed process may still be giving its memory back.
func assertNoLeftovers(t *testing.T, after, dir string) {
	t.Helper()
	envtest.Eventually(t, after, func() error {
		if left := processesIn(dir); len(left) > 0 {
			return fmt.Errorf("processes %v are left", left)
		}
		return nil
	})
	if err := checkEmpty(dir); err != nil {
		t.Errorf("%s: %v", after, err)
	}
}

// processesIn returns the processes whose working directory is inside a directory. It
// finds none on systems without /proc.
func processesIn(dir string) (pids []int) {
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
