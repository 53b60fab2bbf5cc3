package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestClientFlags(t *testing.T) {
	file := filepath.Join(t.TempDir(), "redisson.yaml")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		flags clientFlags
		paths string
		want  string // the paths' labels, or a part of the error
	}{
		{clientFlags{custom: []string{"mine=java -jar ours.jar x=1"}}, "setnx", "setnx,mine"},
		{clientFlags{custom: []string{"mine=ours"}}, "mine,setnx", "mine,setnx"},
		{clientFlags{custom: []string{"mine"}}, "setnx", "NAME=COMMAND"},
		{clientFlags{custom: []string{"setnx=ours"}}, "setnx", "a built-in path"},
		{clientFlags{config: file}, "setnx,redisson,redisson:lease=fixed", "setnx,redisson,redisson:lease=fixed"},
		{clientFlags{config: file}, "redisson,redis-py", "both redisson and redis-py"},
		{clientFlags{config: file}, "setnx", "no lock client"},
		{clientFlags{config: file + "x"}, "redisson", "no such file"},
	} {
		paths, _, err := c.flags.paths(c.paths)
		var got []string
		for _, path := range paths {
			got = append(got, path.Label())
			if client := path.Client(); client != nil && err == nil && client.Config != c.flags.config {
				t.Errorf("%s: got config %q, want %q", path.Label(), client.Config, c.flags.config)
			}
		}
		if err == nil && strings.Join(got, ",") != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v with --paths %s: %v, %v; want %s", c.flags, c.paths, got, err, c.want)
		}
	}
}
