package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestConfig_DescribesOneServiceToFiveCommands(t *testing.T) {
	const service = "lock: redisson\nrequest: ./pay\nledger-engine: postgres\n"
	for _, c := range []struct{ command, file, want string }{
		{"review", service, "lock=redisson ledger-engine=postgres"},
		{"check", service, "request=./pay ledger-engine=postgres"},
		{"review", service + "reqest: x", `:4: unknown key "reqest" for lockcost review`},
		{"check", service + "pool: 3", "request=./pay ledger-engine=postgres"},
		{"sweep", service + "pools: 3", `:4: unknown key "pools" for lockcost sweep`},
		{"run", service + "pool: 3\nstart-timeout: 1m\nclient-config: r.yaml", "ledger-engine=postgres pool=3"},
		{"sweep", "replica-rtt: 1ms\ntopology: endpoint", "replica-rtt=1ms"},
		{"sweep", service + "replica-rtt: 1ms\nledger-rtt: 1ms\nredis: h:1", "redis=h:1"},
		{"drill", service + "rate: [20, 500]\nhold: 40ms\nttl: 30s\ntimeout: 5s\nredis: h:1", "redis=h:1 paths=redisson"},
		{"drill", service + "paths: setnx\ntrigger: ./fail", "paths=setnx trigger=./fail"},
		{"drill", "rate: 50\nhold: 3s", "rate=50 hold=3s"},
	} {
		file := filepath.Join(t.TempDir(), "lockcost.yaml")
		must(0, os.WriteFile(file, []byte(c.file), 0o600))(t)
		command, _, err := newRoot().Find([]string{c.command})
		if err != nil {
			t.Fatal(err)
		}
		settings, _, err := readConfig(command, file)
		var got []string
		for _, s := range settings {
			got = append(got, s.flag.Name+"="+s.values[0])
		}
		if err != nil {
			got = append(got, strings.TrimPrefix(err.Error(), file))
		}
		if got := strings.Join(got, " "); got != c.want {
			t.Errorf("%s with %q: got %q, want %q", c.command, c.file, got, c.want)
		}
	}
}
