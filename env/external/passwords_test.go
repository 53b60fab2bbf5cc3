package external_test

import (
	"net"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
)

// Sentinel has its own password, either for its default user or for an ACL user.
func TestSentinel_SeparatePassword(t *testing.T) {
	primary := processtest.Redis(t, "requirepass "+secret, "repl-diskless-sync-delay 0")
	replica := processtest.Redis(t, "requirepass "+secret, "masterauth "+secret, "replicaof "+configAddr(t, primary))
	watch := []string{"sentinel monitor mymaster " + configAddr(t, primary) + " 1",
		"sentinel auth-pass mymaster " + secret}
	for name, c := range map[string]struct {
		setting, user string
	}{
		"requirepass": {setting: "requirepass sss-Sentinel"},
		"ACL user":    {setting: "user watcher on >sss-Sentinel allchannels +@all\nuser default off", user: "watcher"},
	} {
		t.Run(name, func(t *testing.T) {
			sentinel := processtest.Sentinel(t, append(watch, c.setting)...)
			provider := external.Provider{
				Redis:        "redis://:" + escaped + "@" + primary,
				ReplicaAddrs: []string{replica},
				Sentinels:    []string{"redis://" + c.user + ":sss-Sentinel@" + sentinel},
			}
			s := mustStart(t, provider, env.Spec{Replicas: 1, Sentinels: 1})
			if r := s.Redis; r.Password != secret || r.SentinelPassword != "sss-Sentinel" || r.SentinelUsername != c.user {
				t.Errorf("found %+v, want both passwords and the Sentinel user %q", r, c.user)
			}
			servers, err := env.Inspect(t.Context(), s)
			if err != nil || len(servers) != 3 || servers[2].Settings["quorum"] != "1" {
				t.Errorf("inspected: %+v, %v; want 3 servers and quorum 1", servers, err)
			}

			without, wrong := provider, provider
			without.Sentinels = []string{sentinel}
			wantError(t, without, env.Spec{}, "Sentinel at "+sentinel, "requires a password")
			wrong.Sentinels = []string{"redis://" + c.user + ":" + escaped + "@" + sentinel}
			wantError(t, wrong, env.Spec{}, "Sentinel at "+sentinel, "rejects the user or password")
			without = provider
			without.Redis = primary
			wantError(t, without, env.Spec{}, "Redis at "+primary, "requires a password")
		})
	}
}

// configAddr formats an address for configuration files.
func configAddr(t *testing.T, addr string) string {
	t.Helper()
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		t.Fatal(err)
	}
	return host + " " + port
}

// mustStart tries to start p until it succeeds, because new servers need a moment
// to find each other.
func mustStart(t *testing.T, p external.Provider, spec env.Spec) *env.Stack {
	t.Helper()
	var s *env.Stack
	envtest.Eventually(t, "the servers are ready", func() (err error) {
		if s, err = p.Start(t.Context(), spec); err != nil && strings.Contains(err.Error(), "sss") {
			t.Fatalf("the error leaks the password: %v", err)
		}
		return err
	})
	return s
}
