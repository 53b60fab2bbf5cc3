package main

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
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
