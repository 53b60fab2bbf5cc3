package clients_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockcost/env/envtest"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
)

// start starts a shell script as an adapter.
func start(t *testing.T, hangTimeout time.Duration, script string) (*clients.Adapter, error) {
	t.Helper()
	a, err := clients.Start(t.Context(), clients.Options{
		Name: "test", Command: []string{"sh", "-c", script}, HangTimeout: hangTimeout,
	})
	if a != nil {
		t.Cleanup(func() { _ = a.Close() })
	}
	return a, err
}

// A misbehaving adapter is killed with its children, and the error quotes its stderr.
func TestAdapter_ProtocolViolations(t *testing.T) {
	for _, c := range []struct{ name, script, want string }{
		{"exits at startup", `exit 2`, "exited: exit status 2"},
		{"never ready", `sleep 1000`, `did not write "- ready" within 3s`},
		{"dies", `echo "- ready"; read -r line; exit 3`, "exited: exit status 3"},
		{"hangs", `echo "- ready"; sleep 1000`, "has not responded for 500ms"},
		{"endless line", `echo "- ready"; exec tr '\0' x </dev/zero`, "wrote an unreadable line"},
		{"malformed reply", `echo "- ready"; echo Hello, world; sleep 1000`, `malformed reply "Hello, world"`},
		{"malformed number", `echo "- ready"; read -r id line; echo "$id done soon"; sleep 1000`, `"soon" is not a number`},
		{"duplicate reply", `echo "- ready"; while read -r id line; do echo "$id held"; echo "$id held"; done`,
			"duplicate reply"},
		{"unknown request", `echo "- ready"; echo "999 done"; sleep 1000`, "unknown request 999"},
		{"wrong status", `echo "- ready"; while read -r id line; do echo "$id released"; done`,
			`replied "released" while locking`},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			pids := filepath.Join(t.TempDir(), "pids")
			// Only the cases that expect a timeout get a short one.
			timeouts := map[string]time.Duration{"never ready": 500 * time.Millisecond, "hangs": 500 * time.Millisecond}
			a, err := start(t, timeouts[c.name], fmt.Sprintf(`sleep 1000 & echo $$ $! >%s; echo "stderr marker" >&2; %s`,
				pids, c.script))
			for deadline := time.Now().Add(20 * time.Second); (err == nil || errors.Is(err, lock.ErrHeld)) &&
				time.Now().Before(deadline); {
				_, err = a.TryLock(t.Context(), "key", time.Second)
			}
			// The message begins with the script, which must not be mistaken for the adapter's stderr.
			message, stderr, _ := strings.Cut(fmt.Sprint(err), "; stderr:\n")
			if !strings.Contains(message, c.want) {
				t.Errorf("got %q, want it to contain %q", message, c.want)
			}
			if first, _, _ := strings.Cut(stderr, "\n"); first != "stderr marker" {
				t.Errorf("got %q, want it to quote the adapter's stderr", err)
			}
			text, err := os.ReadFile(pids)
			if err != nil {
				t.Fatal(err)
			}
			var shell, child int
			if _, err := fmt.Sscan(string(text), &shell, &child); err != nil {
				t.Fatal(err)
			}
			for _, pid := range []int{shell, child} {
				envtest.Eventually(t, "the adapter's processes exit", func() error { return envtest.CheckExited(pid) })
			}
		})
	}
}

// The lost event can arrive in the same read as the grant.
func TestAdapter_LostRightAfterGrant(t *testing.T) {
	a, err := start(t, 0, `echo "- ready"
		while read -r id what rest; do
			case $what in
			acquire) printf '%s granted\n- lost key\n' "$id" ;;
			*) echo "$id done" ;;
			esac
		done`)
	if err != nil {
		t.Fatal(err)
	}
	lease, err := a.TryLock(t.Context(), "key", time.Second)
	if err != nil {
		t.Fatal(err)
	}
	select {
	case <-lease.Alive().Done():
	case <-time.After(envtest.Timeout):
		t.Error("the lease is still alive")
	}
}

func TestAdapter_ReleasesLateGrant(t *testing.T) {
	dir := t.TempDir()
	gate := filepath.Join(dir, "gate")
	a, err := start(t, 0, `echo "- ready"
		while read -r id what rest; do
			case $what in
			acquire) until [ -e `+gate+` ]; do sleep 0.01; done; echo "$id granted 200000000 7 30000" ;;
			release) touch "`+dir+`/$rest"; echo "$id released 1" ;;
			*) echo "$id done" ;;
			esac
		done`)
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	if _, err := a.TryLock(ctx, "late", time.Second); lock.Kind(err) != "timeout" {
		t.Errorf("got %v, want a timeout", err)
	}
	if err := os.WriteFile(gate, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	envtest.Eventually(t, "the lock is released", func() error {
		_, err := os.Stat(filepath.Join(dir, "1 late"))
		return err
	})
}
