package spelling

import (
	"os"
	"testing"
)

func TestChoice(t *testing.T) {
	keys, names := []string{"no", "yes", "intent"}, []string{"setnx", "SETNX", "1"}
	for _, c := range []struct {
		typed   string
		choices []string
		want    string
	}{
		{"True", keys, "yes"}, {"off", keys, "no"}, {"Intent", keys, "intent"}, {"maybe", keys, "maybe"},
		{"SetNX", names, "setnx"}, {"SETNX", names, "SETNX"}, {"1", names, "1"},
	} {
		if got := Choice(c.typed, c.choices); got != c.want {
			t.Errorf("Choice(%q, %q) = %q, want %q", c.typed, c.choices, got, c.want)
		}
	}
}

func TestPath(t *testing.T) {
	t.Setenv("HOME", "/home/me")
	for typed, want := range map[string]string{"~": "/home/me", "~/runs": "/home/me/runs", "./~": "./~", "~x": "~x"} {
		if got, err := Path(typed); got != want || err != nil {
			t.Errorf("Path(%q) = %q, %v; want %q", typed, got, err, want)
		}
	}
	t.Setenv("HOME", "")
	if got, err := Path("~/runs"); err == nil {
		t.Errorf("got %q without a home directory, want an error", got)
	}
}

func TestSwitches(t *testing.T) {
	t.Setenv("FIRST", "False")
	t.Setenv("SECOND", "sometimes")
	if err := Switches("FIRST", "UNSET"); err != nil || os.Getenv("FIRST") != "off" {
		t.Errorf("got %v and %q, want off", err, os.Getenv("FIRST"))
	}
	if Switches("SECOND") == nil {
		t.Error("sometimes was accepted")
	}
}

func TestLoopback(t *testing.T) {
	for host, want := range map[string]bool{
		"localhost": true, "LocalHost": true, "127.0.0.2": true, "::1": true,
		"": false, "0.0.0.0": false, "10.0.0.1": false, "localhost.example.com": false,
	} {
		if got := Loopback(host); got != want {
			t.Errorf("%q: got %v, want %v", host, got, want)
		}
	}
}
