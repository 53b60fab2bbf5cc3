package process_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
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
	// With a network, the primary has one more address: the one that the
	// Sentinels announce.
	t.Run("delays", func(t *testing.T) { killedDriver(t, 3) })
	t.Run("network", func(t *testing.T) {
		envtest.Long(t)
		killedDriver(t, 4, driverNetwork+"=1")
	})
	t.Run("services", func(t *testing.T) {
		// installed?
		_ = processtest.Start(t,
			env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}}).Close()
		killedDriver(t, 2+3+1+1, driverServices+"=1")
	})
}

// killedDriver starts a driver whose clients have this many proxies, and kills it.
func killedDriver(t *testing.T, routes int, environ ...string) {
	dir := publicTempDir(t)
	_ = processtest.Start(t, env.Spec{Ledger: true}).Close() // installed?
	exe, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	driver := exec.Command(exe)
	driver.Env = append(append(os.Environ(), driverDir+"="+dir), environ...)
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
	if decodeErr != nil || len(state.Nodes) < 7 || len(state.NATMap) != routes {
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
	if err := processtest.StartWith(t, process.Provider{Dir: dir}, env.Spec{}).Close(); err != nil {
		t.Fatal(err)
	}
	if err := checkEmpty(dir); err != nil {
		t.Errorf("the next start did not prune: %v", err)
	}
}

func TestStart_DelaysExcludeNetwork(t *testing.T) {
	dir := t.TempDir()
	s, err := process.Provider{Dir: dir}.Start(t.Context(), env.Spec{Replicas: 1, Delays: true, Network: true})
	if err == nil {
		_ = s.Close()
		t.Fatal("Start succeeded, want an error")
	}
	if want := "mutually exclusive"; !strings.Contains(err.Error(), want) {
		t.Errorf("got %q, want it to contain %q", err, want)
	}
	if err := checkEmpty(dir); err != nil {
		t.Error(err)
	}
}

func TestStart_CanceledCleansUp(t *testing.T) {
	dir := publicTempDir(t)
	p := process.Provider{Dir: dir}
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

func TestStart_ErrorIncludesServerLog(t *testing.T) {
	dir := t.TempDir()
	script := "#!/bin/sh\necho simulated failure >&2\nexit 3\n"
	if err := os.WriteFile(dir+"/redis-server", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", dir)
	_, err := process.Provider{}.Start(t.Context(), env.Spec{})
	if err == nil {
		t.Fatal("Start succeeded, want an error")
	}
	const want = "starting a stack: primary exited: exit status 3; last lines of its log:\n  simulated failure"
	if err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}

// If a server exits while others start, the error names that server, not one that
// waits for it.
func TestStart_ServerCrashes(t *testing.T) {
	real, err := exec.LookPath("redis-server")
	if err != nil {
		processtest.SkipIfMissing(t, &env.MissingError{Program: "redis-server", Package: "redis-server"})
	}
	bin := t.TempDir()
	dir := publicTempDir(t)
	script := fmt.Sprintf("#!/bin/sh\ncase $1 in */replica-1/*) exec sleep 60 ;; esac\nexec %s \"$@\"\n", real)
	if err := os.WriteFile(bin+"/redis-server", []byte(script), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
	go func() {
		for t.Context().Err() == nil {
			if waits, _ := filepath.Glob(dir + "/*/replica-1.log"); len(waits) > 0 {
				break
			}
			time.Sleep(5 * time.Millisecond)
		}
		for _, pid := range processesIn(dir) {
			if cwd, _ := os.Readlink(fmt.Sprintf("/proc/%d/cwd", pid)); strings.HasSuffix(cwd, "/primary") {
				_ = syscall.Kill(pid, syscall.SIGKILL)
			}
		}
	}()
	_, err = process.Provider{Dir: dir}.Start(t.Context(), env.Spec{Replicas: 1})
	if want := "primary exited: signal: killed"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want an error containing %q", err, want)
	}
}

func TestLedger_ThreadPoolOnOneCPU(t *testing.T) {
	cpus, err := placement.Allowed()
	if err != nil {
		envtest.Missing(t, err)
	}
	for relaxed, want := range map[bool]string{true: "pool-of-threads", false: "one-thread-per-connection"} {
		s := processtest.Start(t, env.Spec{NoRedis: true, Ledger: true, RelaxedLedger: relaxed, Pin: cpus[:1]})
		servers, err := env.Inspect(t.Context(), s)
		if err != nil {
			t.Fatal(err)
		}
		if ledger := servers[0]; ledger.Kind == "MariaDB" && ledger.Settings["thread_handling"] != want {
			t.Errorf("relaxed = %v: thread_handling = %q, want %q", relaxed, ledger.Settings["thread_handling"], want)
		}
	}
}
