package env

import (
	"context"
	"fmt"
	"slices"

	"github.com/redis/go-redis/v9"
)

// Server describes a node and those of its settings that affect a lock's cost
// or safety.
type Server struct {
	Name    string // of the node: primary, replica-1, sentinel-1, ledger, redlock-1, etcd-1, zookeeper-1
	Kind    string // Redis, Valkey, Sentinel, MariaDB, MySQL, etcd, ZooKeeper
	Version string
	Address string // host:port
	// Settings has the server's own names and values. Settings that the server
	// lacks or hides are left out.
	//
	// lockcost adds fsync (yes or no): whether a lock service that it started
	// syncs its log.
	Settings map[string]string
}

var (
	redisSettings = []string{
		"appendonly", "appendfsync", "save", "repl-diskless-sync-delay",
		"min-replicas-to-write", "min-replicas-max-lag", "maxmemory-policy",
	}
	clusterSettings  = []string{"cluster-node-timeout", "cluster-require-full-coverage"}
	sentinelSettings = []string{"down-after-milliseconds", "quorum", "failover-timeout"}
)

// Inspect asks every node of a stack for its version and settings. It changes
// nothing. The error names a node that does not answer. A server that forbids
// CONFIG is not an error.
func Inspect(ctx context.Context, s *Stack) ([]Server, error) {
	var servers []Server
	for _, n := range s.Nodes {
		var v Server
		var err error
		switch n.Kind {
		case KindRedis:
			v, err = inspectRedis(ctx, s.Redis, n)
		case KindSentinel:
			v, err = inspectSentinel(ctx, s.Redis, n.Addr)
		case KindLedger:
			v, err = inspectLedger(ctx, s.Ledger)
		default:
			v, err = inspectService(ctx, s, n)
		}
		if err != nil {
			return nil, fmt.Errorf("inspecting %s at %s: %w", n.Name, n.Addr, err)
		}
		v.Name = n.Name
		v.Address = n.Addr
		servers = append(servers, v)
	}
	return servers, nil
}

func inspectRedis(ctx context.Context, r Redis, n Node) (Server, error) {
	c := r.Client(n.Addr)
	defer c.Close()
	v := Server{Kind: "Redis", Settings: map[string]string{}}
	if r.Supports(CmdInfo) {
		text, err := c.Info(ctx, "server").Result()
		if err != nil {
			return Server{}, err
		}
		v.Kind, v.Version = version(ParseInfo(text))
	}
	if !r.Supports(CmdConfig) {
		return v, nil
	}
	settings := redisSettings
	if r.IsCluster() && slices.Contains(r.Addrs(), n.Addr) {
		settings = slices.Concat(settings, clusterSettings)
	}
	for _, name := range settings {
		// Ask for one at a time: this works before Redis 7.0, and an ACL may
		// allow only some.
		values, err := c.ConfigGet(ctx, name).Result()
		if err != nil {
			if redis.HasErrorPrefix(err, "") {
				continue // the server refuses it
			}
			return Server{}, err
		}
		if value, ok := values[name]; ok {
			v.Settings[name] = value
		}
	}
	return v, nil
}

// version reads from INFO whether the server is Redis or Valkey, and its
// version. Valkey reports a redis_version too, for old clients.
func version(info map[string]string) (kind, number string) {
	if valkey := info["valkey_version"]; valkey != "" {
		return "Valkey", valkey
	}
	return "Redis", info["redis_version"]
}

func inspectSentinel(ctx context.Context, r Redis, addr string) (Server, error) {
	v := Server{Kind: "Sentinel", Settings: map[string]string{}}
	plain := redis.NewClient(r.SentinelOptions(addr))
	defer plain.Close()
	text, err := plain.Info(ctx, "server").Result()
	if err != nil {
		return Server{}, err
	}
	kind, number := version(ParseInfo(text))
	v.Version = number
	if kind == "Valkey" {
		v.Version = "Valkey " + number
	}
	c := redis.NewSentinelClient(r.SentinelOptions(addr))
	defer c.Close()
	m, err := c.Master(ctx, r.MasterName).Result()
	if err != nil {
		return Server{}, err
	}
	for _, name := range sentinelSettings {
		if value, ok := m[name]; ok {
			v.Settings[name] = value
		}
	}
	return v, nil
}
