package main

import (
	"strings"
	"testing"
)

func TestRounds_FitIntoARecord(t *testing.T) {
	for line, want := range map[string]int{
		"run --rounds 2000 --ledger-sync --ledger-rtt 1ms": exitUsage,
		"run --rounds 1000 --duration 10s":                 exitUsage,
		"sweep --rounds 1000":                              exitUsage,
		"run --rounds 500 --ledger-sync":                   exitInterrupted,
		"sweep --rounds 100":                               exitInterrupted,
	} {
		status, stderr := callInterrupted(t, append(strings.Fields(line), "--out", t.TempDir())...)
		if status != want || strings.Contains(stderr, "too large to open; use at most") != (want == exitUsage) {
			t.Errorf("%s: got status %d and %q, want %d", line, status, stderr, want)
		}
	}
}

func TestRounds_TheNamedLimitIsAccepted(t *testing.T) {
	for _, command := range []string{"run", "sweep"} {
		_, stderr := callInterrupted(t, command, "--rounds", "100000", "--out", t.TempDir())
		_, limit, _ := strings.Cut(stderr, "use at most ")
		limit, _, _ = strings.Cut(limit, "\n")
		if status, stderr := callInterrupted(t, command, "--rounds", limit, "--out", t.TempDir()); status != exitInterrupted {
			t.Errorf("%s --rounds %s: got status %d and %q, want it to start", command, limit, status, stderr)
		}
	}
}
