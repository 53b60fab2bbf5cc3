package clients_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockcost/env"
	"lockcost/env/envtest"
	"lockcost/workloads/clients"
)

func describe(t *testing.T, library, text string) (clients.Description, error) {
	t.Helper()
	catalog := clients.Catalog()
	c := catalog[slices.IndexFunc(catalog, func(c clients.Client) bool { return c.Name == library })]
	c.Config = filepath.Join(t.TempDir(), "settings")
	if text == springProperties {
		c.Config += ".properties"
	}
	if err := os.WriteFile(c.Config, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	d, err := c.Describe(t.Context())
	if errors.Is(err, clients.ErrNotInstalled) {
		envtest.Missing(t, err)
	}
	return d, err
}

const version3File = `sentinelServersConfig:
  masterName: theirs
  password: secret
  retryInterval: 1500
  pingTimeout: 1000
  failedSlaveCheckInterval: 60000
  slaveSubscriptionConnectionPoolSize: 50
  loadBalancer: !<org.redisson.connection.balancer.RoundRobinLoadBalancer> {}
codec: !<org.redisson.codec.JsonJacksonCodec> {}
nettyHook: !<com.example.OurHook> {}
`

const springFile = `server:
  port: 8080
spring:
  redis:
    redisson:
      config: |
        singleServerConfig:
          address: redis://${OUR_REDIS}
          retryInterval: ${OUR_INTERVAL:500}
`

const springSentinelFile = `spring:
  data.redis:
    host: localhost
    connect-timeout: ${OUR_TIMEOUT:2s}
    sentinel:
      master: theirs
      nodes: [a:26379, b:26379]
    lettuce.pool.max-active: 8
  profiles.active: @profile@
`

const springProperties = `# Redis
server.port=8080
spring.redis.cluster.nodes = a:6379,b:6379
spring.redis.timeout=500
spring.redis.sentinel.master=
`

func TestDescribe(t *testing.T) {
	envtest.Long(t)
	const replaced = "lockcost replaces these settings with those of its own servers: "
	const starter = "Redisson's starter takes Spring's properties as: "
	const ownWait = "Ignored, because lockcost decides how long to wait for a lock: "
	for _, c := range []struct {
		name, library, text string
		topology            env.Topology
		notes               []string
	}{
		{"no mode", "redisson", "checkLockSyncedSlaves: false\n", "", nil},
		{"cluster", "redisson", "clusterServersConfig: {}\n", env.TopologyCluster, nil},
		{"version 3", "redisson", version3File, env.TopologySentinel, []string{
			replaced + "masterName (line 2), password (line 3).",
			"Translated for Redisson 4: retryInterval (line 4) to retryDelay, " +
				"failedSlaveCheckInterval (line 6) to failedSlaveNodeDetector, " +
				"slaveSubscriptionConnectionPoolSize (line 7) to subscriptionConnectionPoolSize.",
			"Ignored: pingTimeout (line 5), codec (line 9).",
			"Ignored, because lockcost does not have the class: nettyHook (line 10).",
		}},
		{"Spring", "redisson", springFile, env.TopologyEndpoint, []string{
			replaced + "address (line 8).", "Translated for Redisson 4: retryInterval (line 9) to retryDelay.",
		}},
		{"replicated", "redisson", "replicatedServersConfig:\n  nodeAddresses: [redis://a:6379]\n  scanInterval: 1000\n",
			clients.TopologyReplicated, []string{replaced + "nodeAddresses (line 2)."}},
		{"Spring's Sentinels", "redisson", springSentinelFile, env.TopologySentinel, []string{
			starter + "sentinelServersConfig.", replaced + "host (line 3), sentinel.master (line 6), sentinel.nodes (line 7).",
			"Ignored: lettuce.pool.maxactive (line 8).",
		}},
		{"Spring's properties", "redisson", springProperties, env.TopologyCluster,
			[]string{starter + "clusterServersConfig.", replaced + "cluster.nodes (line 3)."}},
		{"redis-py", "redis-py", `{"client": {"host": "theirs", "socket_timeout": 1}}`, env.TopologyEndpoint,
			[]string{replaced + "host."}},
		{"node-redlock", "node-redlock", `{"client": {"sentinels": [], "name": "theirs"}}`, env.TopologySentinel,
			[]string{replaced + "sentinels, name."}},
		{"redis-py's wait", "redis-py", `{"lock": {"blocking": true, "blocking_timeout": 5}}`, "",
			[]string{ownWait + "blocking, blocking_timeout."}},
		{"node-redlock's names and wait", "node-redlock",
			`{"client": {"path": "/theirs", "keyPrefix": "app:"}, "lock": {"retryCount": 0}}`, "", []string{
				replaced + "path.", "Ignored, because lockcost has to find a lock under its name: keyPrefix.",
				ownWait + "retryCount.",
			}},
	} {
		t.Run(c.name, func(t *testing.T) {
			d, err := describe(t, c.library, c.text)
			if err != nil || d.Topology != c.topology || !slices.Equal(d.Notes, c.notes) {
				t.Errorf("got %q, %q, %v; want %q, %q", d.Topology, d.Notes, err, c.topology, c.notes)
			}
		})
	}
}

func TestDescribe_Mistakes(t *testing.T) {
	envtest.Long(t)
	for _, c := range []struct{ library, text, want string }{
		{"redisson", "singleServerConfig:\n  timeuot: 1\n", "line 2: timeuot is not a setting of Redisson"},
		{"redisson", "singleServerConfig:\n  lockWatchdogTimeout: 1\n", "line 2: lockWatchdogTimeout belongs at the top"},
		{"redisson", "threads: 2\nretryInterval: 1\n", "line 2: retryInterval belongs under singleServerConfig"},
		{"redisson", "singleServerConfig:\n  retryAttempts: 1\n  timeout: secret\n", "line 3: timeout has a value that"},
		{"redisson", "threads: 2\npassword: secret: x\n", "line 2: not valid YAML"},
		{"redisson", "masterSlaveServersConfig: {}\n", "line 1: masterSlaveServersConfig is not a mode that lockcost"},
		{"redisson", "spring.redis.host: a\n---\nspring.redis.sentinel.master: b\n", "only the profile to test"},
		{"redisson", "spring.redis.timeout: 0\n", "must be positive"},
		{"redisson", "spring.redis.timeout: secret\n", "must be a duration"},
		{"redisson", "spring.redis.redisson.file: classpath:ours.yaml\n", "pass that file"},
		{"redis-py", "{\n\"client\": secret}", "line 2"},
		{"redis-py", `{"lock": {"timeuot": 1}}`, "timeuot"},
		{"node-redlock", `{"client": secret}`, "not valid JSON"},
		{"node-redlock", `{"lock": {"duration": 1}}`, "lock.duration is not a setting of Redlock"},
		{"spring", "", "reads no file"},
	} {
		t.Run(c.want, func(t *testing.T) {
			_, err := describe(t, c.library, c.text)
			if got := fmt.Sprint(err); !strings.Contains(got, c.want) || strings.Contains(got, "secret") {
				t.Errorf("got %q, want it to contain %q and no value", got, c.want)
			}
		})
	}
}

func TestDescription_CheckServers(t *testing.T) {
	single := env.Redis{Primary: "a:1"}
	sentinel := env.Redis{Primary: "a:1", Sentinels: []string{"b:1"}}
	cluster := env.Redis{}.WithShards([]env.Shard{{Primary: "a:1"}})
	for topology, want := range map[env.Topology][3]bool{
		"":                         {true, true, true},
		env.TopologyEndpoint:       {true, true, false},
		env.TopologySentinel:       {false, true, false},
		clients.TopologyReplicated: {true, true, false},
		env.TopologyCluster:        {false, false, true},
	} {
		for i, r := range []env.Redis{single, sentinel, cluster} {
			if err := (clients.Description{Topology: topology}).CheckServers(r); (err == nil) != want[i] {
				t.Errorf("a file for %q on %+v: got %v, want a match: %v", topology, r, err, want[i])
			}
		}
	}
}
