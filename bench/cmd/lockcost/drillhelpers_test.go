package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockcost/bench/safety/history"
	"lockcost/env"
	"lockcost/env/process/processtest"
	"lockcost/env/programs"
	"lockcost/results/safety"
)

// testDrill is a short drill that runs in the background and knows its servers only by address.
type testDrill struct {
	t              *testing.T
	dir            string
	interrupt      context.CancelFunc
	ready, done    chan struct{}
	status         int
	stdout, stderr bytes.Buffer
}

func startDrill(t *testing.T, args ...string) *testDrill {
	ctx, cancel := context.WithCancel(t.Context())
	d := &testDrill{t: t, dir: t.TempDir(), interrupt: cancel, ready: make(chan struct{}), done: make(chan struct{})}
	args = append([]string{
		"drill", "--out", d.dir, "--paths=setnx", "--rate=100", "--hold=1s", "--settle=1s",
		"--timeout=1m", "--wait-timeout=500ms", "--attempt-timeout=2s",
	}, args...)
	go func() {
		defer close(d.done)
		d.status = run(ctx, args, &d.stdout, d)
	}()
	t.Cleanup(func() {
		<-d.done
		t.Logf("\n%s%s", &d.stderr, &d.stdout)
	})
	return d
}

// Write receives the drill's stderr.
func (d *testDrill) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("Ready:")) {
		close(d.ready)
	}
	return d.stderr.Write(p)
}

func (d *testDrill) awaitReady() {
	d.t.Helper()
	select {
	case <-d.ready:
	case <-d.done:
		d.t.Fatal("the drill ended before it was ready")
	}
}

// result waits for the drill, checks its exit status and returns its record.
func (d *testDrill) result(wantStatus int) *safety.Drill {
	d.t.Helper()
	<-d.done
	if d.status != wantStatus {
		d.t.Fatalf("exit status = %d, want %d", d.status, wantStatus)
	}
	record, err := safety.Drills.Load(d.dir)
	if err != nil {
		d.t.Fatal(err)
	}
	return record
}

func (d *testDrill) history(p safety.DrillPath) []history.Op {
	d.t.Helper()
	_, ops, err := history.Read(filepath.Join(d.dir, p.History))
	if err != nil {
		d.t.Fatal(err)
	}
	return ops
}

// redisDo sends a command, given as space-separated words, and returns a reply that is a list.
func redisDo(t *testing.T, addr, command string) []string {
	t.Helper()
	c := env.Redis{}.Client(addr)
	defer c.Close()
	var args []any
	for word := range strings.FieldsSeq(command) {
		args = append(args, word)
	}
	reply := c.Do(t.Context(), args...)
	if err := reply.Err(); err != nil {
		t.Fatalf("%s on %s: %v", command, addr, err)
	}
	list, _ := reply.StringSlice()
	return list
}

func redisCLI(t *testing.T, addr, command string) string {
	return fmt.Sprintf("'%s' -e -u redis://%s %s", processtest.Program(t, programs.RedisCLI), addr, command)
}

func checkNoKeys(t *testing.T, addrs ...string) {
	t.Helper()
	for _, addr := range addrs {
		if keys := redisDo(t, addr, "keys *"); len(keys) > 0 {
			t.Errorf("%s has %d keys, such as %s; want none", addr, len(keys), keys[0])
		}
	}
}

// grantDocumentedACL creates a user with the permissions that the documentation lists.
func grantDocumentedACL(t *testing.T, user string, addrs ...string) {
	t.Helper()
	readme, err := os.ReadFile("../../../env/README.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, addr := range addrs {
		redisDo(t, addr, string(regexp.MustCompile(`(?m)^ACL SETUSER `+user+` on .*`).Find(readme)))
	}
}
