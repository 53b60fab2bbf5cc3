package process_test

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/placement"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/postgres"
	"lockcost/workloads/lock/zookeeper"
)

func TestServers_ExitWithKilledDriver(t *testing.T) {
	installed, with := env.Spec{Ledger: true}, "redis"
	if !envtest.Short(t) {
		installed.Services, with = env.Services{etcd.Servers: 1, zookeeper.Servers: 1}, "services"
	}
	_ = processtest.Start(t, installed).Close() // skips the test if something is missing
	dir := processtest.PublicDir(t)
	t.Setenv("TMPDIR", dir)
	driver := exec.Command(os.Args[0])
	driver.Env = append(os.Environ(), driverMode+"="+with)
	driver.Stderr = os.Stderr
	out, err := driver.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := driver.Start(); err != nil {
		t.Fatal(err)
	}
	var state driverState
	decodeErr := json.NewDecoder(out).Decode(&state)
	if err := driver.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = driver.Wait()
	if decodeErr != nil ||
		len(state.Nodes) != 7+len(installed.Services) || len(state.NATMap) != 3+len(installed.Services) {
		t.Fatalf("driver state: %v, %v", state, decodeErr)
	}
	for _, n := range state.Nodes {
		envtest.Eventually(t, n.Name+" outlives its driver", func() error { return envtest.CheckExited(n.PID) })
	}
	for _, addr := range state.NATMap {
		envtest.Eventually(t, "a proxy outlives its driver", func() error { return envtest.CheckNotListening(addr) })
	}
	if checkEmpty(dir) == nil {
		t.Fatal("the killed driver has left no directory to prune")
	}
	if err := processtest.Start(t, env.Spec{}).Close(); err != nil {
		t.Fatal(err)
	}
	if err := checkEmpty(dir); err != nil {
		t.Errorf("the next start did not prune: %v", err)
	}
}

func TestStart_CanceledCleansUp(t *testing.T) {
	dir := processtest.PublicDir(t)
	t.Setenv("TMPDIR", dir)
	p := process.Backend{}
	start := time.Now()
	if err := processtest.StartWith(t, p, fullSpec).Close(); err != nil {
		t.Fatal(err)
	}
	whole := time.Since(start)
	if err := checkEmpty(dir); err != nil {
		t.Errorf("closed: %v", err)
	}
	for _, i := range []int{0, 2, 4, 7} {
		ctx, cancel := context.WithTimeoutCause(t.Context(), whole*time.Duration(i)/10, context.Canceled)
		s, err := p.Start(ctx, fullSpec)
		cancel()
		if err == nil {
			err = s.Close() // it was faster this time
		} else if !errors.Is(err, context.Canceled) {
			t.Errorf("canceled after %d/10: got %v, want context.Canceled", i, err)
		}
		assertNoLeftovers(t, fmt.Sprintf("canceled after %d/10 (%v)", i, err), dir)
	}
}

func TestClose_PostgreSQLSharedMemory(t *testing.T) {
	s := processtest.Start(t, env.Spec{NoRedis: true, Services: env.Services{postgres.Servers: 1}})
	creator := fmt.Sprintf(" %d ", s.Nodes[0].PID)
	segments := func() bool {
		table, err := os.ReadFile("/proc/sysvipc/shm")
		if err != nil {
			t.Skip(err)
		}
		return strings.Contains(string(table), creator)
	}
	if !segments() {
		t.Fatal("a running PostgreSQL has no shared memory")
	}
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if segments() {
		t.Error("shared memory leaked")
	}
}

func TestLedger_ThreadPoolOnOneCPU(t *testing.T) {
	cpus, err := placement.Allowed()
	if err != nil {
		envtest.Missing(t, err)
	}
	for want, relaxed := range map[string]bool{"pool-of-threads": true, "one-thread-per-connection": false} {
		s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: relaxed, Pin: cpus[:1]})
		if ledger := envtest.Inspect(t, s)[0]; ledger.Kind == "MariaDB" && ledger.Settings["thread_handling"] != want {
			t.Errorf("relaxed = %v: thread_handling = %q, want %q", relaxed, ledger.Settings["thread_handling"], want)
		}
	}
}

func TestStart_OtherRedisVersions(t *testing.T) {
	for _, v := range processtest.Versions()[1:] {
		t.Run(v.Name, func(t *testing.T) {
			p := process.Backend{RedisServer: v.Program(t)}
			s := processtest.StartWith(t, p, env.Spec{Replicas: 1, Sentinels: 1, RedlockNodes: 1})
			for _, n := range envtest.Inspect(t, s) {
				if strings.TrimPrefix(n.Version, "Valkey ")[0] != '8' {
					t.Errorf("%s is %s %s", n.Name, n.Kind, n.Version)
				}
			}
			if err := cmp.Or(env.AppendFsync(t.Context(), s, true), env.AppendFsync(t.Context(), s, false)); err != nil {
				t.Error(err)
			}
		})
	}
}
