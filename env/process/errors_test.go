package process_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/process"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/workloads/lock/etcd"
)

// wrapProgram puts a shell script called name first on the PATH. The script can run
// the real program as $REAL.
func wrapProgram(t *testing.T, name, script string) {
	t.Helper()
	program := map[string]programs.Finder{"redis-server": programs.RedisServer, "etcd": etcd.Servers.Program}[name]
	bin := processtest.PublicDir(t)
	real, err := programs.Share(processtest.Program(t, program), bin)
	if err != nil {
		t.Fatal(err)
	}
	text := fmt.Sprintf("#!/bin/sh\nREAL=%s\n%s\n", real, script)
	if err := os.WriteFile(filepath.Join(bin, name), []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PATH", bin+":"+os.Getenv("PATH"))
}

// wantStartError starts a stack that cannot get ready. It checks that the error contains
// all of want, and that nothing is left.
func wantStartError(ctx context.Context, t *testing.T, dir string, spec env.Spec, want ...string) {
	t.Helper()
	t.Setenv("TMPDIR", dir)
	s, err := process.Backend{}.Start(ctx, spec)
	processtest.SkipIfMissing(t, err)
	if err == nil {
		t.Fatalf("Start succeeded, want an error (Close: %v)", s.Close())
	}
	for _, w := range want {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("got %q, want it to contain %q", err, w)
		}
	}
	assertNoLeftovers(t, "a start that failed", dir)
}

// The error names the server that exited, not one that waits for it or whose start is canceled.
func TestStart_ServerExits(t *testing.T) {
	const fail = "echo simulated failure >&2; exit 3"
	const failed = " exited: exit status 3; last lines of its log:\n  simulated failure"
	for _, c := range []struct {
		program, script string
		spec            env.Spec
		want            string
	}{
		{"redis-server", fail, env.Spec{Ledger: true}, "starting a stack: primary" + failed},
		{"redis-server", `case $1 in */replica-1/*) kill -9 $(cat ../primary/pid); exec sleep 60 ;; esac
			echo $$ >pid; exec $REAL "$@"`, env.Spec{Replicas: 1}, "starting a stack: primary exited: signal: killed"},
		{"etcd", `case $2 in */etcd-2/*) ` + fail + ` ;; esac; exec $REAL "$@"`,
			env.Spec{Services: env.Services{etcd.Servers: 3}}, "starting a stack: etcd-2" + failed},
	} {
		t.Run(c.program, func(t *testing.T) {
			if c.spec.Services != nil {
				envtest.Long(t)
			}
			wrapProgram(t, c.program, c.script)
			wantStartError(t.Context(), t, processtest.PublicDir(t), c.spec, c.want)
		})
	}
}

func TestStart_NeverReady(t *testing.T) {
	wrapProgram(t, "redis-server", "echo hanging; exec sleep 60")
	ctx, cancel := context.WithTimeoutCause(t.Context(), 2*time.Second, errors.New("too late"))
	defer cancel()
	wantStartError(ctx, t, processtest.PublicDir(t), env.Spec{}, "primary on ", "too late", "its log:\n  hanging")
}

func TestStart_UnusableDir(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("TMPDIR", filepath.Join(dir, "missing"))
	_, err := process.Backend{}.Start(t.Context(), env.Spec{})
	processtest.SkipIfMissing(t, err)
	if err == nil || !strings.Contains(err.Error(), "set TMPDIR") {
		t.Errorf("got %v, want a hint about TMPDIR", err)
	}
	if os.Geteuid() != 0 {
		envtest.Missing(t, "only root starts servers as another user, who cannot enter a private directory")
	}
	wantStartError(t.Context(), t, dir, env.Spec{NoRedis: true, Ledger: true}, "set TMPDIR")
}

func TestStart_InvalidSpec(t *testing.T) {
	for want, spec := range map[string]env.Spec{
		"2 etcd nodes":       {Services: env.Services{etcd.Servers: 2}},
		"9 etcd nodes":       {Services: env.Services{etcd.Servers: 9}},
		"-1 etcd nodes":      {Services: env.Services{etcd.Servers: -1}},
		"10 Redlock nodes":   {RedlockNodes: 10},
		"-1 Redlock nodes":   {RedlockNodes: -1},
		"need Redis":         {NoRedis: true, Network: true},
		"mutually exclusive": {Delays: true, Network: true},
	} {
		wantStartError(t.Context(), t, t.TempDir(), spec, want)
	}
}
