package main

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/results/resultstest"
)

// call runs the command in this process.
func call(t *testing.T, args ...string) (status int, stdout, stderr string) {
	t.Helper()
	var out, errs bytes.Buffer
	status = run(t.Context(), args, &out, &errs)
	return status, out.String(), errs.String()
}

// callDone runs a command that must finish. A short measurement may have too few samples to be conclusive, but
// every path must have worked.
func callDone(t *testing.T, args ...string) (stdout, stderr string) {
	t.Helper()
	status, stdout, stderr := call(t, args...)
	if status != exitOK && status != exitInconclusive {
		t.Fatalf("lockcost %q: got status %d, want 0 or 3: %s", args, status, stderr)
	}
	if status == exitInconclusive {
		switch dir := args[slices.Index(args, "--out")+1]; args[0] {
		case "run", "sweep":
			checkGranted(t, must(runstore.Runs.Load(dir))(t).Entries)
		default:
			t.Fatalf("lockcost %q is inconclusive: %s", args, stderr)
		}
	}
	return stdout, stderr
}

// checkGranted checks that there are paths, and that each has completed some jobs.
func checkGranted(t *testing.T, entries []latency.Entry) {
	t.Helper()
	if len(entries) == 0 {
		t.Error("no path was measured")
	}
	for _, e := range entries {
		granted := func(r latency.Round) bool { return r.Granted > 0 }
		if e.Series != latency.SeriesLag && !slices.ContainsFunc(e.Rounds, granted) {
			t.Errorf("%s has completed no job", e.Label())
		}
	}
}

// wantUsageError checks a usage error that depends on a live run. The others are in usage.golden.
func wantUsageError(t *testing.T, want string, args ...string) {
	t.Helper()
	if status, _, stderr := call(t, args...); status != exitUsage || !strings.Contains(stderr, want) {
		t.Errorf("lockcost %q: got status %d and %q, want status 2 and %q", args, status, stderr, want)
	}
}

// Each "$ lockcost" line of usage.golden must fail with the message below it, before
// anything starts.
func TestUsageErrors(t *testing.T) {
	transcript, err := os.ReadFile("testdata/usage.golden")
	if err != nil {
		t.Fatal(err)
	}
	var got strings.Builder
	t.Run("commands", func(t *testing.T) {
		t.Chdir(t.TempDir())
		for line := range strings.Lines(string(transcript)) {
			args, ok := strings.CutPrefix(strings.TrimSpace(line), "$ lockcost")
			if !ok {
				continue
			}
			status, _, stderr := call(t, strings.Fields(args)...)
			if status != exitUsage || strings.Contains(stderr, "secret") {
				t.Errorf("lockcost%s: got status %d and %q, want status 2 and no password", args, status, stderr)
			}
			if files, _ := os.ReadDir("."); len(files) > 0 {
				t.Fatalf("lockcost%s created %v", args, files)
			}
			message, _, _ := strings.Cut(strings.TrimPrefix(stderr, "lockcost: "), "\n")
			fmt.Fprintln(&got, line+strings.ReplaceAll(message, os.Args[0], "lockcost"))
		}
	})
	if !t.Failed() {
		resultstest.Golden(t, "usage.golden", got.String())
	}
}

func TestHelp(t *testing.T) {
	commands := []string{"--help"}
	for _, c := range newRoot().Commands() {
		commands = append(commands, c.Name()+" --help")
		if briefFlags[c.Name()] != nil {
			commands = append(commands, c.Name()+" --help-all")
		}
		if c.Example == "" {
			t.Errorf("%s has no example", c.Name())
		}
	}
	var got strings.Builder
	for _, command := range commands {
		fmt.Fprintf(&got, "$ lockcost %s\n%s\n", command, checkWidth(t, command))
	}
	resultstest.Golden(t, "help.golden", got.String())
}

func TestList_Width(t *testing.T) {
	for name := range catalogs {
		checkWidth(t, "list "+name)
	}
}

// checkWidth runs a command, checks that its output fits helpWidth and returns it.
func checkWidth(t *testing.T, command string) string {
	t.Helper()
	status, stdout, stderr := call(t, strings.Fields(command)...)
	if status != exitOK {
		t.Errorf("%s: got status %d, want 0: %s", command, status, stderr)
	}
	stdout = strings.ReplaceAll(stdout, os.Args[0], "lockcost")
	for line := range strings.SplitSeq(stdout, "\n") {
		if n := utf8.RuneCountInString(line); n > helpWidth {
			t.Errorf("%s: got %d columns, want at most %d: %s", command, n, helpWidth, line)
		}
	}
	return stdout
}

func TestInterruptedAtStart(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for _, command := range []string{"run", "env -- true", "clean --redis 127.0.0.1:1"} {
		var out bytes.Buffer
		if status := run(ctx, strings.Fields(command), &out, &out); status != exitInterrupted {
			t.Errorf("%s: got status %d, want %d: %s", command, status, exitInterrupted, &out)
		}
	}
	if left, _ := filepath.Glob("results/*"); len(left) > 0 {
		t.Errorf("left %v behind, want no directory", left)
	}
}
