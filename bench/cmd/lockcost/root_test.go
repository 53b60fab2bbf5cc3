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

func TestRedact(t *testing.T) {
	for address, want := range map[string]string{
		"host:6379":                            "host:6379",
		"rediss://user:secret@host/1":          "rediss://xxxxx@host/1",
		"redis://secret@host":                  "redis://xxxxx@host",
		"user:se@c://ret@tcp(host)/db":         "xxxxx@tcp(host)/db",
		"postgres://host/db?password=secret":   "postgres://host/db?xxxxx",
		"postgres://host/db?password=a@secret": "postgres://xxxxx",
	} {
		if got := redact(address); got != want {
			t.Errorf("redact(%q) = %q, want %q", address, got, want)
		}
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
