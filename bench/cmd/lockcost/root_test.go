package main

import (
	"errors"
	"strings"
	"testing"
)

func TestOneLine(t *testing.T) {
	ended := errors.New("zookeeper-3 ended: exit status 3; last lines of its log:\n  Error: no JVM here\n  giving up")
	other := errors.New("another")
	want := "zookeeper-3 ended: exit status 3; last lines of its log: Error: no JVM here; giving up; another"
	if got := oneLine(errors.Join(ended, other, other)); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestTuned_FlagsBeforeCommand(t *testing.T) {
	for line, want := range map[string]bool{
		"run": true, "--config f.yaml run": true, "drill --config f.yaml": false, "--config f.yaml drill": false,
		"--config=run drill": false, "": false,
	} {
		if got := tuned(strings.Fields(line)); got != want {
			t.Errorf("tuned(%q) = %v, want %v", line, got, want)
		}
	}
}
