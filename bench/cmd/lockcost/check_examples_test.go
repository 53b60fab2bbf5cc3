package main

import (
	"bytes"
	"encoding/json"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockcost/bench/safety/check"
	"lockcost/env/envtest"
	"lockcost/env/process/processtest"
	"lockcost/results"
	"lockcost/workloads/lock/postgres"
)

// TestCheck_Examples runs the Spring Boot and Python examples as their lockcost.yaml says. To save time,
// a buggy version gets only the checks that show something about its libraries.
func TestCheck_Examples(t *testing.T) {
	envtest.Long(t)
	needServers(t)

	t.Run("spring fixed", func(t *testing.T) {
		t.Parallel()
		report := checkExample(t, springExample(t), "1", allChecksOK())
		wantExampleLock(t, report, true)
	})
	t.Run("spring buggy", func(t *testing.T) {
		t.Parallel()
		report := checkExample(t, springExample(t), "", map[string]string{
			"repeat":             "ok",
			"slow-commit":        "failed released-before-commit keys-differ",
			"planned-failover":   "failed lost-in-failover keys-differ",
			"crash-unreplicated": "failed lost-in-failover keys-differ",
		})
		// A's rollback would let a later retry pay again too, even if B had never reached the new primary.
		wantExampleSteps(t, report, "planned-failover", "B pays again", 1)
	})
	t.Run("python fixed", func(t *testing.T) {
		t.Parallel()
		report := checkExample(t, pythonExample(t), "1", allChecksOK())
		wantExampleLock(t, report, false)
	})
	t.Run("python buggy", func(t *testing.T) {
		t.Parallel()
		report := checkExample(t, pythonExample(t), "", map[string]string{
			"slow-payment":  "failed lease-ended keys-differ",
			"slow-commit":   "ok",
			"lost-reply":    "failed reply-lost keys-differ",
			"decline":       "ok",
			"holder-killed": "failed holder-killed keys-differ",
		})
		// Stripe's library retries twice by itself, with the key that it has made up.
		wantExampleSteps(t, report, "lost-reply", "the key prevents a second payment", 2)
	})
}

func springExample(t *testing.T) string {
	t.Helper()
	return builtExample(t, "spring", "target/shop.jar")
}

func pythonExample(t *testing.T) string {
	t.Helper()
	_, err := postgres.Servers.Program()
	processtest.SkipIfMissing(t, err)
	return builtExample(t, "python", ".venv/installed")
}

// builtExample returns the configuration file of an example whose build has left the product.
func builtExample(t *testing.T, name, product string) string {
	t.Helper()
	dir := filepath.Join("../../safety/check/examples", name)
	if _, err := os.Stat(filepath.Join(dir, product)); err != nil {
		envtest.Missing(t, "the "+name+" example is not built: run make examples")
	}
	return filepath.Join(dir, "lockcost.yaml")
}

func allChecksOK() map[string]string {
	want := map[string]string{}
	for _, name := range check.Names() {
		want[name] = "ok"
	}
	return want
}

// checkExample runs the checks in want, which gives the verdict and the causes of each. It starts a
// process, because parallel tests cannot set FIXED in their own environment.
func checkExample(t *testing.T, config, fixed string, want map[string]string) (report results.CheckReport) {
	t.Helper()
	only := strings.Join(slices.Sorted(maps.Keys(want)), ",")
	cmd := exec.Command("lockcost", "check", "--config", config, "--only", only, "--format", "json", "--quiet")
	var stderr bytes.Buffer
	cmd.Env, cmd.Stderr = append(os.Environ(), "FIXED="+fixed), &stderr
	stdout, runErr := cmd.Output()
	if err := json.Unmarshal(stdout, &report); err != nil {
		t.Fatalf("got no report (%v): %v\n%s", err, runErr, &stderr)
	}
	wantStatus := exitViolation
	if fixed != "" {
		wantStatus = exitOK
	}
	if status := cmd.ProcessState.ExitCode(); status != wantStatus || len(report.Checks) != len(want) {
		t.Errorf("got status %d and %d checks, want %d and %d\n%s",
			status, len(report.Checks), wantStatus, len(want), &stderr)
	}
	for _, c := range report.Checks {
		got := string(c.Verdict)
		for _, cause := range c.Causes {
			got += " " + cause.Name
		}
		if got != want[c.Name] {
			t.Errorf("%s: got %q, want %q\n%s", c.Name, got, want[c.Name], must(json.MarshalIndent(c, "", "  "))(t))
		}
	}
	return report
}

// wantExampleLock verifies that the lock was found, without which the fixed versions would pass too.
func wantExampleLock(t *testing.T, report results.CheckReport, renewed bool) {
	t.Helper()
	got := must(json.Marshal(report.Lock))(t)
	want := must(json.Marshal(results.ServiceLock{Key: "lock:order:{order}", LeaseNS: 5e9, Renewed: &renewed}))(t)
	if !bytes.Equal(got, want) {
		t.Errorf("got the lock %s, want %s", got, want)
	}
}

// wantExampleSteps verifies that at least n lines in the timeline of a check contain the text.
func wantExampleSteps(t *testing.T, report results.CheckReport, name, text string, n int) {
	t.Helper()
	var timeline strings.Builder
	for _, c := range report.Checks {
		for _, step := range c.Timeline {
			if c.Name == name {
				timeline.WriteString(step.Text + "\n")
			}
		}
	}
	if strings.Count(timeline.String(), text) < n {
		t.Errorf("%s: want %d times %q in:\n%s", name, n, text, &timeline)
	}
}
