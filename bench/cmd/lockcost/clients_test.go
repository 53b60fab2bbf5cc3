package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockcost/bench/review"
	"lockcost/bench/safety/failover"
	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/workloads"
)

func TestClientFlags(t *testing.T) {
	file := filepath.Join(t.TempDir(), "redisson.yaml")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags clientFlags
		paths string
		want  string // the paths' labels, or a part of the error
	}{
		{clientFlags{custom: []string{"mine=java -jar ours.jar x=1"}}, "setnx", "setnx,mine"},
		{clientFlags{custom: []string{"mine=ours"}}, "mine,setnx", "mine,setnx"},
		{clientFlags{custom: []string{"mine"}}, "setnx", "NAME=COMMAND"},
		{clientFlags{custom: []string{"setnx=ours"}}, "setnx", "a built-in path"},
		{clientFlags{config: file}, "setnx,redisson,redisson:lease=fixed", "setnx,redisson,redisson:lease=fixed"},
		{clientFlags{config: file}, "redisson,redis-py", "both redisson and redis-py"},
		{clientFlags{config: file}, "setnx", "no built-in lock library"},
		{clientFlags{config: file + "x"}, "redisson", "no such file"},
	} {
		paths, _, err := c.flags.paths(c.paths)
		var got []string
		for _, path := range paths {
			got = append(got, path.Label())
			if client := path.Client(); client != nil && err == nil && client.Config != c.flags.config {
				t.Errorf("%s: got config %q, want %q", path.Label(), client.Config, c.flags.config)
			}
		}
		if err == nil && strings.Join(got, ",") != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v with --paths %s: %v, %v; want %s", c.flags, c.paths, got, err, c.want)
		}
	}
}

// redissonFile returns the name of a file with the given text.
func redissonFile(t *testing.T, text string) string {
	t.Helper()
	envtest.Long(t)
	if _, err := must(workloads.Find("redisson"))(t).Client().InstallDir(); err != nil {
		envtest.Missing(t, err)
	}
	file := filepath.Join(t.TempDir(), "redisson.yaml")
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestClientConfig_SelectsTopology(t *testing.T) {
	file := redissonFile(t, "singleServerConfig:\n  retryInterval: 1500\n")
	check := func(flags func(*cobra.Command), check func(*cobra.Command) error, args ...string) {
		t.Helper()
		c, stderr := &cobra.Command{}, new(strings.Builder)
		c.SetContext(t.Context())
		c.SetErr(stderr)
		flags(c)
		if err := errors.Join(c.ParseFlags(append(args, "--client-config", file)), check(c)); err != nil {
			t.Fatal(err)
		}
		if want := "retryInterval (line 2) to retryDelay"; !strings.Contains(stderr.String(), want) {
			t.Errorf("stderr = %q, want it to contain %q", stderr, want)
		}
	}
	f := &failoverFlags{plan: failover.DefaultPlan()}
	check(f.flags, f.check, "--paths", "redisson")
	if f.plan.Topology != env.TopologyEndpoint {
		t.Errorf("failover has the topology %s, want an endpoint", f.plan.Topology)
	}
	r := &reviewFlags{plan: review.DefaultPlan()}
	check(r.flags, r.check, "--lock", "redisson")
	if !r.plan.Endpoint {
		t.Error("review has no endpoint")
	}
}

func TestClientConfig_UsageErrors(t *testing.T) {
	needServers(t)
	for _, c := range []struct{ text, args, want string }{
		{"threds: 2", "run --paths redisson", "line 1: threds is not a setting"},
		{"singleServerConfig: {}", "failover --paths redisson --topology sentinel", "needs --topology endpoint"},
		{"singleServerConfig: {}", "drill --paths redisson --sentinel 192.0.2.1:1", "without --sentinel"},
		{"clusterServersConfig: {}", "review --lock redisson", "which review does not have"},
		{"sentinelServersConfig: {}", "run --paths redisson --nodes sentinel=0 --ledger-engine none", "needs Sentinels"},
	} {
		args := append(strings.Fields(c.args), "--client-config", redissonFile(t, c.text), "--out", t.TempDir())
		var stderr strings.Builder
		status := run(t.Context(), args, io.Discard, &stderr)
		if status != exitUsage || !strings.Contains(stderr.String(), c.want) {
			t.Errorf("%s with %s: got status %d and %q, want a usage error with %q", c.args, c.text, status, &stderr, c.want)
		}
	}
}
