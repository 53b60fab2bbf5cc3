package container_test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"lockcost/env"
	"lockcost/env/container"
	"lockcost/env/envtest"
	"lockcost/env/internal/containertest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"

	"github.com/moby/moby/client"
)

// roleVariable turns the test binary into a helper process.
const (
	roleVariable = "CONTAINER_TEST_AS"
	// driver starts a stack, prints its nodes and waits to be killed.
	driver = "driver"
	// nobody starts a stack without privileges and prints the error.
	nobody = "nobody"
)

func TestMain(m *testing.M) {
	switch os.Getenv(roleVariable) {
	case driver:
		if err := drive(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		select {}
	case nobody:
		err := syscall.Setuid(65534)
		if err == nil {
			_, err = container.Backend{}.Start(context.Background(), env.Spec{})
		}
		fmt.Println(err)
	default:
		os.Exit(m.Run())
	}
}

func drive() error {
	s, err := containertest.Backend(allKinds.Services.Enabled()...).Start(context.Background(), allKinds)
	if err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(s.Nodes)
}

// allKinds is a stack with all kinds of servers.
var allKinds = env.Spec{Replicas: 1, Sentinels: 1, Ledger: true,
	Services: env.Services{etcd.Servers: 1, zookeeper.Servers: 1}}

// docker returns a client of the engine, or skips the test.
func docker(t *testing.T) *client.Client {
	t.Helper()
	envtest.Long(t)
	cli, err := client.New(client.FromEnv)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cli.Close() })
	if _, err := cli.Ping(t.Context(), client.PingOptions{}); err != nil {
		containertest.SkipIfMissing(t, &container.UnavailableError{Reason: err.Error()})
	}
	return cli
}

// isolateCache gives the test and its drivers their own lock files, so that they do not
// see the stacks of other tests.
func isolateCache(t *testing.T) {
	t.Helper()
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	t.Setenv("HOME", os.Getenv("XDG_CACHE_HOME")) // for the cache directory of macOS
}

// leftovers lists the containers, volumes and directories of the test's stacks. The test
// must have called isolateCache.
func leftovers(t *testing.T, cli *client.Client) (items []string) {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "lockcost", "containers")
	ctx := context.Background() // it is also called after the test
	add := func(kind, name string, labels map[string]string) {
		if strings.HasPrefix(labels["lockcost.dir"], dir) {
			items = append(items, kind+name)
		}
	}
	containers, err := cli.ContainerList(ctx, client.ContainerListOptions{All: true})
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range containers.Items {
		add("container ", c.ID, c.Labels)
	}
	volumes, err := cli.VolumeList(ctx, client.VolumeListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, v := range volumes.Items {
		add("volume ", v.Name, v.Labels)
	}
	dirs, _ := filepath.Glob(filepath.Join(dir, "*", "*")) // of each engine
	return append(items, dirs...)
}
