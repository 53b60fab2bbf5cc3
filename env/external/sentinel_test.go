package external_test

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/env/external"
	"lockcost/env/process/processtest"
	"lockcost/env/proxy/proxytest"
)

// sentinelACL is the minimal ACL that env/README.md documents for Sentinel.
const sentinelACL = "+ping +info +subscribe +sentinel|master +sentinel|get-master-addr-by-name +sentinel|sentinels " +
	"&+switch-master &+replica-reconf-done"

func TestSentinel_MutualTLSAndACL(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		ca := processtest.NewAuthority(t, certExpiry())
		tlsConfig := ca.Redis(t, "yes", "127.0.0.1")
		users := []string{
			"requirepass " + secret, "masterauth " + secret, "repl-diskless-sync-delay 0",
			"user app on >" + secret + " ~lockcost:* -@all +info",
		}
		primary := processtest.RedisOf(t, v, append(tlsConfig, users...)...)
		processtest.RedisOf(t, v,
			slices.Concat(tlsConfig, users, []string{"replicaof " + configAddr(primary)})...)
		watch := append(tlsConfig, "sentinel monitor orders "+configAddr(primary)+" 1",
			"sentinel auth-pass orders "+secret)
		sentinel := processtest.SentinelOf(t, v, append(watch,
			"user watcher on >sss-Sentinel resetchannels -@all "+sentinelACL, "user default off")...)
		cert, key := ca.Issue(t, certExpiry())
		backend := external.Backend{
			Redis:     "rediss://app:" + escaped + "@" + primary,
			Sentinels: []string{"rediss://watcher:sss-Sentinel@" + sentinel}, MasterName: "orders",
			TLS: env.TLSOptions{CA: ca.File, Cert: cert, Key: key},
		}
		s := envtest.AwaitStart(t, backend, env.Spec{Replicas: 1, Sentinels: 1})
		servers := envtest.Inspect(t, s)
		kind, version, _ := strings.Cut(v.Name, "-")
		for _, server := range servers[:1] {
			otherKind := v != processtest.Installed && strings.ToLower(server.Kind) != kind // either may be installed
			if otherKind || !strings.HasPrefix(server.Version, version) {
				t.Errorf("got %s %s, want %s", server.Kind, server.Version, v.Name)
			}
		}
		if servers[1].Settings["quorum"] != "1" {
			t.Errorf("Sentinel = %+v, want quorum 1", servers[1])
		}
	})
}

func TestSentinel_MissingACLRule(t *testing.T) {
	forEachVersion(t, func(t *testing.T, v processtest.Version) {
		primary := processtest.RedisOf(t, v)
		sentinel := processtest.SentinelOf(t, v, "sentinel monitor mymaster "+configAddr(primary)+" 1")
		backend := external.Backend{Redis: primary, Sentinels: []string{"redis://watcher:sss@" + sentinel}}
		user := func(aclRules []string) {
			rules := []any{"acl", "setuser", "watcher", "reset", "on", ">sss"}
			for _, rule := range aclRules {
				rules = append(rules, rule)
			}
			do(t, sentinel, rules...)
		}
		all := strings.Fields(sentinelACL)
		user(all)
		envtest.AwaitStart(t, backend, env.Spec{})
		for _, rule := range all {
			user(slices.DeleteFunc(slices.Clone(all), func(a string) bool { return a == rule }))
			wantError(t, backend, env.Spec{}, "Sentinel at "+sentinel, "ACL SETUSER", rule)
		}
		do(t, primary, "acl", "setuser", "app", "on", ">sss", "+ping")
		backend.Redis = "redis://app:sss@" + primary
		user(all)
		if s := envtest.AwaitStart(t, backend, env.Spec{}); s.Redis.Supports(env.CmdInfo) {
			t.Error("INFO is supported, want it denied")
		}
	})
}

func TestSentinel_NamesReplica(t *testing.T) {
	primary := processtest.Redis(t)
	replica := processtest.Redis(t, "replicaof "+configAddr(primary))
	right := processtest.Sentinel(t, "sentinel monitor mymaster "+configAddr(primary)+" 2")
	wrong := processtest.Sentinel(t, "sentinel monitor mymaster "+configAddr(replica)+" 2")
	envtest.AwaitStart(t, external.Backend{Sentinels: []string{right}}, env.Spec{})
	for name, backend := range map[string]external.Backend{
		"alone":                   {Sentinels: []string{wrong}},
		"first":                   {Sentinels: []string{wrong, right}},
		"last":                    {Sentinels: []string{right, wrong}},
		"after one that is down":  {Sentinels: []string{unusedAddr(t), wrong, right}},
		"first, with the primary": {Sentinels: []string{wrong, right}, Redis: primary},
		"last, with the primary":  {Sentinels: []string{right, wrong}, Redis: primary},
	} {
		t.Run(name, func(t *testing.T) {
			wantError(t, backend, env.Spec{}, "Sentinel at "+wrong+" names "+replica, "is a replica of "+primary)
		})
	}
}

func TestNATMap_RemapsPrimary(t *testing.T) {
	s := processtest.Start(t, env.Spec{Replicas: 1, Sentinels: 1})
	l := proxytest.New(t, s.Redis.Primary)
	backend := external.Backend{Sentinels: s.Redis.Sentinels, NATMap: []string{s.Redis.Primary + "=" + l.Addr()}}
	found := start(t, backend, env.Spec{Replicas: 1, Sentinels: 1})
	if r := found.Redis; r.Primary != l.Addr() || r.NATMap[s.Redis.Primary] != l.Addr() ||
		found.Nodes[0].Addr != l.Addr() {
		t.Errorf("stack = %+v, want the primary at %s", found, l.Addr())
	}
	backend.Redis = l.Addr()
	start(t, backend, env.Spec{})
	absent := unusedAddr(t)
	backend.NATMap = []string{s.Redis.Primary + "=" + absent}
	wantError(t, backend, env.Spec{}, absent, s.Redis.Primary, "--nat-map")
	backend.NATMap = []string{s.Redis.Primary + "=" + s.Redis.Replicas[0]}
	wantError(t, backend, env.Spec{}, s.Redis.Replicas[0], "is a replica of")

	backend.NATMap = nil
	envtest.Kill(t, s, "primary")
	wantError(t, backend, env.Spec{}, "is unreachable", "announces "+s.Redis.Primary, "--nat-map "+s.Redis.Primary+"=")
}

func TestNATMap_Malformed(t *testing.T) {
	for _, pairs := range []string{"h:1", "h=h:1", "h:1=", "h:1=:2", "h:1=h:0", "h:1=h:65536", "h:1=h:2,h:1=h:3"} {
		p := external.Backend{Sentinels: []string{"h:1"}, NATMap: strings.Split(pairs, ",")}
		wantError(t, p, env.Spec{}, "--nat-map", "host:port=host:port")
	}
	wantError(t, external.Backend{Redis: processtest.Redis(t), NATMap: []string{"h:1=h:2"}}, env.Spec{}, "Sentinels")
}

// After a failover the Sentinels supply the address, and --redis only the credentials.
func TestSentinel_StalePrimaryAddress(t *testing.T) {
	t.Parallel()
	envtest.Long(t)
	stack := processtest.Start(t, env.Spec{Replicas: 2, Sentinels: 3, DownAfter: 500 * time.Millisecond})
	p := external.Backend{Redis: stack.Redis.Primary, Sentinels: stack.Redis.Sentinels}
	envtest.Kill(t, stack, "primary")
	discoversNewPrimary := func() error {
		s, err := p.Start(t.Context(), env.Spec{})
		if err == nil && s.Redis.Primary == stack.Redis.Primary {
			err = errors.New("still the old primary")
		}
		return err
	}
	envtest.Eventually(t, "Sentinel reports a new primary", discoversNewPrimary)
	envtest.Restart(t, stack, "primary")
	envtest.Eventually(t, "the restarted primary is demoted", discoversNewPrimary)
}

// Sentinel has its own password, either for its default user or for an ACL user.
func TestSentinel_SeparatePassword(t *testing.T) {
	primary := processtest.Redis(t, "requirepass "+secret, "repl-diskless-sync-delay 0")
	processtest.Redis(t, "requirepass "+secret, "masterauth "+secret, "replicaof "+configAddr(primary))
	watch := []string{"sentinel monitor mymaster " + configAddr(primary) + " 1",
		"sentinel auth-pass mymaster " + secret}
	for name, c := range map[string]struct {
		setting, user string
	}{
		"requirepass": {setting: "requirepass sss-Sentinel"},
		"ACL user":    {setting: "user watcher on >sss-Sentinel allchannels +@all\nuser default off", user: "watcher"},
	} {
		t.Run(name, func(t *testing.T) {
			sentinel := processtest.Sentinel(t, append(watch, c.setting)...)
			backend := external.Backend{
				Redis:     "redis://:" + escaped + "@" + primary,
				Sentinels: []string{"redis://" + c.user + ":sss-Sentinel@" + sentinel},
			}
			s := envtest.AwaitStart(t, backend, env.Spec{Replicas: 1, Sentinels: 1})
			if r := s.Redis; r.Password != secret || r.SentinelPassword != "sss-Sentinel" || r.SentinelUsername != c.user {
				t.Errorf("found %+v, want both passwords and the Sentinel user %q", r, c.user)
			}
			if servers := envtest.Inspect(t, s); len(servers) != 2 || servers[1].Settings["quorum"] != "1" {
				t.Errorf("inspected %+v, want 2 servers and quorum 1", servers)
			}

			without, wrong := backend, backend
			without.Sentinels = []string{sentinel}
			wantError(t, without, env.Spec{}, "Sentinel at "+sentinel, "requires a password")
			wrong.Sentinels = []string{"redis://" + c.user + ":" + escaped + "@" + sentinel}
			wantError(t, wrong, env.Spec{}, "Sentinel at "+sentinel, "rejects the user or password")
			without = backend
			without.Redis = primary
			wantError(t, without, env.Spec{}, "Redis at "+primary, "requires a password")
		})
	}
}

// configAddr formats an address for configuration files.
func configAddr(addr string) string { return strings.Replace(addr, ":", " ", 1) }
