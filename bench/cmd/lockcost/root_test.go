package main

import (
	"errors"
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
