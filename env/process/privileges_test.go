package process_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/workloads/lock/etcd"
)

func TestStart_Environment(t *testing.T) {
	t.Setenv("CLOUD_TOKEN", "secret")
	t.Setenv("JAVA_TOOL_OPTIONS", "-Dhttp.proxyPassword=secret")
	t.Setenv("LD_LIBRARY_PATH", "/opt/redis/lib")
	for _, name := range []string{"LANG", "LC_ALL", "LC_CTYPE"} {
		t.Setenv(name, "xx_XX.UTF-8") // Redis 8 does not start with a locale that is not installed
	}
	dir := processtest.PublicDir(t)
	redis, err := programs.Share(processtest.Program(t, programs.RedisServer), dir)
	wrapper, script := filepath.Join(dir, "redis"), fmt.Sprintf("#!/bin/sh\nenv >environ\nexec '%s' \"$@\"\n", redis)
	if err := errors.Join(err, os.WriteFile(wrapper, []byte(script), 0o755)); err != nil {
		t.Fatal(err)
	}
	s := processtest.StartWith(t, process.Backend{RedisServer: wrapper}, env.Spec{})
	data := envtest.Client(t, s, s.Redis.Primary).ConfigGet(t.Context(), "dir").Val()["dir"]
	environ, err := os.ReadFile(filepath.Join(data, "environ"))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]bool{
		"CLOUD_TOKEN": false, "JAVA_TOOL_OPTIONS": false, "LD_LIBRARY_PATH": true, "LANG": false, "LC_ALL": false,
		"LC_CTYPE": false,
	} {
		if got := strings.Contains(string(environ), name+"="); got != want {
			t.Errorf("Redis has %s: %v, want %v", name, got, want)
		}
	}
}

// A server that has been taken over can replace its files with links to those of root.
func TestRestart_FollowsNoLinkAsRoot(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root gives directories away")
	}
	victim := filepath.Join(t.TempDir(), "victim")
	if err := os.WriteFile(victim, []byte("intact"), 0o600); err != nil {
		t.Fatal(err)
	}
	dir := processtest.PublicDir(t)
	t.Setenv("TMPDIR", dir)
	s := processtest.Start(t, env.Spec{Services: env.Services{etcd.Servers: 1}})
	for _, n := range s.Nodes {
		envtest.Kill(t, s, n.Name)
		files, _ := filepath.Glob(filepath.Join(dir, "*", n.Name, "*.conf"))
		if len(files) != 1 {
			t.Fatalf("%s has the configurations %q, want one", n.Name, files)
		}
		if err := errors.Join(os.Remove(files[0]), os.Symlink(victim, files[0]),
			os.Symlink(filepath.Dir(victim), files[0]+".d")); err != nil {
			t.Fatal(err)
		}
		_, _ = s.Faults.Restart(t.Context(), n.Name) // it cannot start without its configuration
	}
	if err := s.Close(); err != nil {
		t.Error(err)
	}
	if got, err := os.ReadFile(victim); string(got) != "intact" {
		t.Errorf("root's file holds %q, %v; want it intact", got, err)
	}
}
