package main

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/cobra"

	"lockcost/bench/internal/experiment"
	"lockcost/env/envtest"
	"lockcost/env/poll"
	"lockcost/env/process/processtest"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
)

func parseRun(t *testing.T, args string) *cobra.Command {
	t.Helper()
	c := newRun()
	if err := c.ParseFlags(strings.Fields(args)); err != nil {
		t.Fatal(err)
	}
	return c
}

func TestResume_Flags(t *testing.T) {
	for _, c := range []struct {
		first, second string
		want          string // the resulting flags, or the error
	}{
		{"--rate 500 --replica-rtt 0,1ms", "--quiet", "--rate=500 --replica-rtt=0s --replica-rtt=1ms"},
		{"--rate 500 --slo p99=5ms", "--rate 5e2", "--rate=500 --slo=p99=5ms"},
		{"--rate 1000", "--rate 2000", "--rate was 1000, now 2000"},
		{"", "--keys 5", "--keys was not set, now 5"},
		{"", "--env process", "--env=process"},
		{"", "--acquire-timeout 0s", "--acquire-timeout was not set, now 0s"},
		{"--redis a:1", "", "--redis=a:1"},
		{"--redis a:1", "--redis b:1", "--redis has changed: it was a:1"},
		{"--redis redis://:secret@a", "", "set --redis again: secrets are not saved"},
		{"--redis redis://:secret@a", "--redis redis://:rotated@a", "--redis=redis://xxxxx@a"},
		{"--client mine=secret", "", "set --client again: secrets are not saved"},
	} {
		second := parseRun(t, c.second)
		err := resume(second, storedArgs(parseRun(t, c.first)), true)
		got := strings.Join(storedArgs(second), " ")
		if err != nil {
			got = err.Error()
		}
		if got != c.want {
			t.Errorf("resuming %q with %q: got %q, want %q", c.first, c.second, got, c.want)
		}
	}
}

func TestResumeCommand_Secret(t *testing.T) {
	got := resumeCommand(parseRun(t, "--rate 500 --redis redis://:secret@a"), "dir")
	if want := "run --out dir --redis ..."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func configFile(t *testing.T, text string) string {
	file := filepath.Join(t.TempDir(), "service.yaml")
	must(0, os.WriteFile(file, []byte(text), 0o600))(t)
	return file
}

// interrupt runs a command in this process, and interrupts it once ready reports true.
func interrupt(t *testing.T, ready func() bool, args ...string) (output string) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() {
		for !ready() && poll.Sleep(ctx, 10*time.Millisecond) == nil {
		}
		cancel()
	}()
	var out strings.Builder
	if status := run(ctx, args, &out, &out); status != exitInterrupted {
		t.Fatalf("lockcost %q: got status %d, want 130: %s", args, status, &out)
	}
	return out.String()
}

func TestResume_SameFileAndVersion(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	dir := t.TempDir()
	command := shortGate("--redis", processtest.Redis(t), "--rounds", "6", "--out", dir, "--config")
	with := func(text string) []string { return append(slices.Clip(command), configFile(t, text)) }
	const service = "rate: 50\nttl: 20s\n"
	interrupt(t, func() bool { return savedRuns(dir) > 0 }, with(service)...)
	saved := savedRuns(dir)

	wantUsageError(t, "cannot resume: --ttl was 20s, now not set", with("rate: 50")...)
	other := filepath.Join(t.TempDir(), "lockcost")
	must(0, os.WriteFile(other, append(must(os.ReadFile(build(t)))(t), 0), 0o700))(t)
	envtest.Eventually(t, "another version refuses", func() error { // a process that is being forked may hold it open
		out, err := exec.Command(other, with(service)...).CombinedOutput()
		return experiment.ErrorIf(!strings.Contains(string(out), "was measured by lockcost"), "%v: %s", err, out)
	})
	if got := savedRuns(dir); got != saved {
		t.Errorf("got %d rounds after the refusals, want %d", got, saved)
	}
	callDone(t, with(service)...)
}

// The file is corrected after the list of assumptions, and then once more when it is too late.
func TestResume_ReviewStartsAfresh(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	envtest.Linux(t)
	needServers(t)
	dir := filepath.Join(t.TempDir(), "review")
	with := func(text string) []string { return []string{"review", "--out", dir, "--config", configFile(t, text)} }
	sweep := filepath.Join(dir, "sweep")
	output := interrupt(t, func() bool { return runstore.Runs.ExistsIn(sweep) }, with("guard: unique")...)
	checkSays(t, output, "interrupted before anything was measured")

	// A review that is killed at that point leaves its records behind.
	killed := must(assessment.Reviews.Create(dir))(t)
	killed.Arguments = []string{"--guard=unique"}
	must(0, killed.Save(&assessment.Review{
		Schema: assessment.ReviewSchema, Interrupted: true, Today: assessment.Design{Path: "setnx:guard=unique"},
	}))(t)
	stage := must(runstore.Runs.Create(sweep))(t)
	must(0, stage.Save(&latency.Record{Schema: latency.Schema, Interrupted: true}))(t)
	must(0, errors.Join(stage.Close(), killed.Close()))(t)

	interrupt(t, func() bool { return savedRuns(sweep) > 0 }, with("rate: 100\nretries: 1")...)
	got := must(assessment.Reviews.Load(dir))(t)
	if want := []string{"--rate=100", "--retries=1"}; !slices.Equal(slices.Sorted(slices.Values(got.Arguments)), want) {
		t.Errorf("got the flags %q, want %q", got.Arguments, want)
	}
	wantUsageError(t, "cannot resume: --retries was 1, now not set", with("rate: 100")...)
}
