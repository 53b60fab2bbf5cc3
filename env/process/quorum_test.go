package process_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/workloads/lock/etcd"
	"lockcost/workloads/lock/zookeeper"
)

// wrapProgram puts a shell script called name first on the PATH. The script can run
// the real program as $REAL.
func wrapProgram(t *testing.T, name, real, script string) {
	t.Helper()
	bin := t.TempDir()
	text := fmt.Sprintf("#!/bin/sh\nREAL=%s\n%s\n", real, script)
	if err := os.WriteFile(filepath.Join(bin, name), []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
}

// programOf returns the program that runs a node of an ordinary stack.
func programOf(t *testing.T, spec env.Spec, name string) string {
	t.Helper()
	s := processtest.Start(t, spec)
	defer func() { _ = s.Close() }()
	for _, n := range s.Nodes {
		if path, err := os.Readlink(fmt.Sprintf("/proc/%d/exe", n.PID)); n.Name == name && err == nil {
			return path
		}
	}
	t.Skip("no /proc")
	return ""
}

// assertStartFails starts a stack that cannot get ready. It checks that the error contains
// all of want, and that nothing is left.
func assertStartFails(t *testing.T, spec env.Spec, want ...string) {
	t.Helper()
	dir := publicTempDir(t)
	const long = 15 * time.Second // on a busy machine a JVM starts slowly
	ctx, cancel := context.WithTimeoutCause(t.Context(), long, fmt.Errorf("not ready after %v", long))
	defer cancel()
	s, err := process.Provider{Dir: dir}.Start(ctx, spec)
	if err == nil {
		_ = s.Close()
		t.Fatal("Start succeeded, want an error")
	}
	for _, w := range want {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%q is not in: %v", w, err)
		}
	}
	assertNoLeftovers(t, "a start that failed", dir)
}

func TestStart_EtcdWithoutQuorum(t *testing.T) {
	spec := env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 3}}
	real := programOf(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, "etcd-1")
	wrapProgram(t, "etcd", real, `case $2 in */etcd-1/*) exec $REAL "$@" ;; esac; echo hanging; exec sleep 60`)
	assertStartFails(t, spec, "etcd-2, etcd-3: 2 of 3", "do not listen", "not ready", "hanging")
}

func TestStart_ZooKeeperWithoutQuorum(t *testing.T) {
	spec := env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 3}}
	real := programOf(t, env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 1}}, "zookeeper-1")
	wrapProgram(t, "java", real, `case "$*" in */zookeeper-3/*) exec $REAL "$@" ;; esac; exec sleep 60`)
	assertStartFails(t, spec, "zookeeper-1, zookeeper-2: 2 of 3", "do not listen", "not ready")
}

func TestStart_EnsembleMemberExits(t *testing.T) {
	real := programOf(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 1}}, "etcd-1")
	wrapProgram(t, "etcd", real, `case $2 in */etcd-2/*) echo simulated failure >&2; exit 3 ;; esac; exec $REAL "$@"`)
	assertStartFails(t, env.Spec{NoRedis: true, Services: env.Services{etcd.Servers: 3}}, "etcd-2", "exit status 3",
		"simulated failure")
}

// A JVM that cannot run ends at once. The error must not blame the ledger, whose
// start is canceled because of that.
func TestStart_BrokenJVM(t *testing.T) {
	programOf(t, env.Spec{NoRedis: true, Services: env.Services{zookeeper.Servers: 1}}, "zookeeper-1")
	wrapProgram(t, "java", "", `echo "Error: Could not find or load main class" >&2; exit 1`)
	assertStartFails(t, env.Spec{Services: env.Services{zookeeper.Servers: 3}, Replicas: 1, Ledger: true},
		"starting a stack: zookeeper-", "exited: exit status 1", "Could not find or load main class")
}

func TestStart_InvalidSpec(t *testing.T) {
	for want, spec := range map[string]env.Spec{
		"2 etcd nodes":        {Services: env.Services{etcd.Servers: 2}},
		"9 etcd nodes":        {Services: env.Services{etcd.Servers: 9}},
		"-1 etcd nodes":       {Services: env.Services{etcd.Servers: -1}},
		"4 ZooKeeper nodes":   {Services: env.Services{zookeeper.Servers: 4}},
		"-3 ZooKeeper nodes":  {Services: env.Services{zookeeper.Servers: -3}},
		"10 Redlock nodes":    {RedlockNodes: 10},
		"-1 Redlock nodes":    {RedlockNodes: -1},
		"unknown durability":  {Durability: "some"},
		"session timeout 1ms": {Services: env.Services{etcd.Servers: 1}, MinSession: time.Millisecond},
		"need Redis":          {NoRedis: true, Network: true},
	} {
		dir := t.TempDir()
		s, err := process.Provider{Dir: dir}.Start(t.Context(), spec)
		if err == nil {
			_ = s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Start(%+v) = %v, want an error containing %q", spec, err, want)
		}
		if err := checkEmpty(dir); err != nil {
			t.Errorf("%+v: %v", spec, err)
		}
	}
}

func TestStart_OtherRedisVersions(t *testing.T) {
	for _, v := range processtest.Versions()[1:] {
		t.Run(v.Name, func(t *testing.T) {
			p := process.Provider{RedisServer: v.Program(t)}
			s := processtest.StartWith(t, p, env.Spec{Replicas: 1, Sentinels: 1, RedlockNodes: 1, Durability: env.Strict})
			servers, err := env.Inspect(t.Context(), s)
			if err != nil {
				t.Fatal(err)
			}
			for _, n := range servers {
				if strings.TrimPrefix(n.Version, "Valkey ")[0] != '8' {
					t.Errorf("%s is %s %s", n.Name, n.Kind, n.Version)
				}
			}
			if err := env.AppendFsync(t.Context(), s, false); err != nil {
				t.Error(err)
			}
			if err := env.AppendFsync(t.Context(), s, true); err != nil {
				t.Error(err)
			}
		})
	}
}
