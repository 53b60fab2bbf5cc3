package container_test

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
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

	"github.com/moby/moby/client"
)

// startDriver starts a process that starts a stack. It returns the stack's nodes
// and a function that kills the process.
func startDriver(t *testing.T) (nodes []env.Node, kill func()) {
	t.Helper()
	cmd := exec.Command(os.Args[0])
	cmd.Env = append(os.Environ(), roleVariable+"="+driver, "TESTCONTAINERS_RYUK_DISABLED=true")
	cmd.Stderr = os.Stderr
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	kill = func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}
	t.Cleanup(kill)
	line, err := bufio.NewReader(out).ReadBytes('\n')
	if err != nil {
		t.Fatalf("reading the driver's nodes: %v", err)
	}
	if err := json.Unmarshal(line, &nodes); err != nil {
		t.Fatal(err)
	}
	return nodes, kill
}

func TestPrune_KilledDriver(t *testing.T) {
	cli := docker(t)
	isolateCache(t)
	t.Cleanup(func() { _, _ = container.Clean(context.Background()) })
	containertest.Start(t, env.Spec{}) // skips the test if something is missing
	nodes, kill := startDriver(t)

	if n, err := container.Clean(t.Context()); n != 0 || err != nil {
		t.Errorf("Clean() with live drivers = %d, %v; want 0", n, err)
	}
	assertRunning(t, cli, nodes)
	kill()
	assertRunning(t, cli, nodes) // nobody has cleaned up yet
	assertRemoved := watchRemoval(t, cli, nodes)
	if n, err := container.Clean(t.Context()); n != 1 || err != nil {
		t.Errorf("Clean() = %d, %v; want 1", n, err)
	}
	assertRemoved()

	nodes, kill = startDriver(t)
	kill()
	assertRemoved = watchRemoval(t, cli, nodes)
	p := containertest.Backend()
	steps := []string(nil)
	p.Progress = func(step string) { steps = append(steps, step) }
	s := containertest.StartWith(t, p, env.Spec{})
	assertRemoved()
	if len(steps) != 1 || !strings.Contains(steps[0], "orphaned") {
		t.Errorf("progress = %q, want one orphaned stack", steps)
	}
	assertRunning(t, cli, s.Nodes)
}

// With a shared directory, pruning one engine would forget the containers of another.
func TestStateDir_PerEngine(t *testing.T) {
	isolateCache(t)
	socket := filepath.Join(t.TempDir(), "docker.sock")
	link := socket + ".link"
	if err := errors.Join(os.WriteFile(socket, nil, 0o600), os.Symlink(socket, link)); err != nil {
		t.Fatal(err)
	}
	of := func(engine string) string {
		dir, err := container.StateDir(engine)
		if err != nil {
			t.Fatal(err)
		}
		return dir
	}
	if one, same := of("unix://"+socket), of("unix://"+link); one != same {
		t.Errorf("one engine has %s and %s", one, same)
	}
	if one, other := of("unix://"+socket), of("tcp://127.0.0.1:2375"); one == other {
		t.Errorf("two engines have %s", one)
	}
}

func assertRunning(t *testing.T, cli *client.Client, nodes []env.Node) {
	t.Helper()
	for _, n := range nodes {
		found, err := cli.ContainerInspect(t.Context(), n.Container, client.ContainerInspectOptions{})
		if err != nil || !found.Container.State.Running {
			t.Errorf("%s is not running (%v)", n.Name, err)
		}
	}
}

// watchRemoval returns a function that asserts that the containers and the processes of the nodes are gone.
func watchRemoval(t *testing.T, cli *client.Client, nodes []env.Node) (assertRemoved func()) {
	t.Helper()
	checkExited := envtest.WatchExit(t, nodes...)
	return func() {
		t.Helper()
		for _, n := range nodes {
			if _, err := cli.ContainerInspect(t.Context(), n.Container, client.ContainerInspectOptions{}); err == nil {
				t.Errorf("%s is still there", n.Name)
			}
		}
		if err := checkExited(); err != nil { // other tests may have taken the ports by now
			t.Error(err)
		}
	}
}

// A canceled start leaves nothing, whenever it is canceled.
func TestStart_CanceledCleansUp(t *testing.T) {
	cli := docker(t)
	isolateCache(t)
	for _, resources := range []int{0, 1, 2, 5, 8, 12} { // how many there are when it is canceled
		ctx, cancel := context.WithCancel(t.Context())
		exited := make(chan error, 1)
		go func() {
			s, err := containertest.Backend(allKinds.Services.Enabled()...).Start(ctx, allKinds)
			if err == nil {
				_ = s.Close()
			}
			exited <- err
		}()
		for len(leftovers(t, cli)) < resources && len(exited) == 0 {
			time.Sleep(5 * time.Millisecond)
		}
		cancel()
		err := <-exited
		containertest.SkipIfMissing(t, err)
		if err == nil || !strings.Contains(err.Error(), "canceled") {
			t.Errorf("canceled after %d resources: %v", resources, err)
		}
		if items := leftovers(t, cli); len(items) > 0 {
			t.Fatalf("canceled after %d resources: left %q", resources, items)
		}
	}
}
