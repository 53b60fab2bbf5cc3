package main

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockcost/env/envtest"
	"lockcost/plots/page"
	"lockcost/results/store"
)

// cancelOn is a writer that cancels a context when it gets a text.
type cancelOn struct {
	text   string
	cancel context.CancelFunc
}

func (c cancelOn) Write(p []byte) (int, error) {
	if strings.Contains(string(p), c.text) {
		c.cancel()
	}
	return len(p), nil
}

func TestReview_InterruptedAndResumed(t *testing.T) {
	envtest.Long(t)
	needServers(t)
	dir := filepath.Join(t.TempDir(), "review")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	log := cancelOn{"3/5", cancel}
	if status := run(ctx, []string{
		"review", "--out", dir, "--lock", "watchdog", "--rate", "400", "--trials", "1", "--down-after", "1s",
		"--slow-hold", "3s", "--retry-delay", "2s", "--retries", "1",
	}, log, log); status != exitInterrupted {
		t.Fatalf("got status %d, want 130", status)
	}
	matrix, err := store.Failovers.Load(filepath.Join(dir, "matrix"))
	if err != nil {
		t.Fatal(err)
	}

	status, stdout, stderr := call(t, "review", "--out", dir)
	if status != exitOK && status != exitInconclusive {
		t.Fatalf("resumed: got status %d, want 0 or 3: %s", status, stderr)
	}
	again, err := store.Failovers.Load(filepath.Join(dir, "matrix"))
	if err != nil || !again.EndedAt.Equal(matrix.EndedAt) {
		t.Errorf("the finished trials were run again (%v)", err)
	}
	r, err := store.Reviews.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	if want := "watchdog:guard=conditional:provider-key=yes"; r.Recommended != want && status == exitOK {
		t.Errorf("recommends %q, want %s", r.Recommended, want)
	}
	if r.Incident == nil || r.Service.RatePerS != 400 || !strings.Contains(stdout, "What does it cost?") {
		t.Errorf("got the incident %v at %v/s, want one at 400/s, and four answers:\n%s",
			r.Incident, r.Service.RatePerS, stdout)
	}
	if _, err := os.Stat(filepath.Join(dir, page.HTMLFile)); err != nil {
		t.Error(err)
	}
}
