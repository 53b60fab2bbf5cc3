package env

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"
)

// Server describes a node and those of its settings that affect a lock's cost
// or safety.
type Server struct {
	Name    string // the node's name: primary, replica-1, sentinel-1, ledger, redlock-1, etcd-1, zookeeper-1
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
		v := Server{Name: n.Name, Address: n.Addr, Settings: map[string]string{}}
		inspect := v.inspectService
		switch n.Kind {
		case KindRedis:
			inspect = v.inspectRedis
		case KindSentinel:
			inspect = v.inspectSentinel
		case KindLedger:
			inspect = v.inspectLedger
		}
		if err := inspect(ctx, s, n); err != nil {
			return nil, fmt.Errorf("inspecting %s at %s: %w", n.Name, n.Addr, err)
		}
		servers = append(servers, v)
	}
	return servers, nil
}

func (v *Server) inspectRedis(ctx context.Context, s *Stack, n Node) (err error) {
	r := s.Redis
	c := r.Client(n.Addr)
	defer c.Close()
	v.Kind = "Redis"
	if r.Supports(CmdInfo) {
		v.Kind, v.Version, err = readVersion(ctx, c)
	}
	if err != nil || !r.Supports(CmdConfig) {
		return err
	}
	settings := redisSettings
	if r.IsCluster() && slices.Contains(r.Addrs(), n.Addr) {
		settings = slices.Concat(settings, clusterSettings)
	}
	for _, name := range settings {
		// Ask for one at a time: this works before Redis 7.0, and an ACL may
		// allow only some.
		values, err := c.ConfigGet(ctx, name).Result()
		if err != nil && !redis.HasErrorPrefix(err, "") { // not an error reply from Redis
			return err
		}
		maps.Copy(v.Settings, values)
	}
	return nil
}

// readVersion reads from INFO whether the server is Redis or Valkey, and its version.
func readVersion(ctx context.Context, c *redis.Client) (kind, number string, err error) {
	info, err := ReadInfo(ctx, c, "server")
	kind, number = Product(info)
	return kind, number, err
}

func (v *Server) inspectSentinel(ctx context.Context, s *Stack, n Node) error {
	c := redis.NewClient(s.Redis.SentinelOptions(n.Addr))
	defer c.Close()
	kind, number, err := readVersion(ctx, c)
	if err != nil {
		return err
	}
	v.Kind, v.Version = "Sentinel", number
	if kind == "Valkey" {
		v.Version = "Valkey " + number
	}
	master := redis.NewMapStringStringCmd(ctx, "sentinel", "master", s.Redis.MasterName)
	err = c.Process(ctx, master)
	for _, name := range sentinelSettings {
		v.Settings[name] = master.Val()[name]
	}
	return err
}

func (v *Server) inspectLedger(ctx context.Context, s *Stack, n Node) error {
	dsn := s.Ledger
	if n.Name == LedgerReplicaName {
		dsn = s.LedgerReplica.DSN
	}
	admin, settings, err := ledgerSettings(ctx, dsn)
	v.Kind, v.Version, v.Settings = admin.product, settings["version"], settings
	if strings.Contains(v.Version, "MariaDB") {
		v.Kind = "MariaDB"
	}
	delete(settings, "version")
	return err
}

func (v *Server) inspectService(ctx context.Context, s *Stack, n Node) error {
	version, settings, err := n.Service.Inspect(ctx, s.Services[n.Service.Name], n.Addr)
	v.Kind, v.Version = n.Service.Title, version
	maps.Copy(v.Settings, settings)
	maps.DeleteFunc(v.Settings, func(_, value string) bool { return value == "" })
	switch {
	case !s.Owned: // we know whether it syncs its log only if we started it
	case s.Durability == Relaxed:
		v.Settings["fsync"] = "no"
	default:
		v.Settings["fsync"] = "yes"
	}
	return err
}

// Product returns "Redis" or "Valkey" and its version, given the fields of INFO. Valkey has a redis_version too.
func Product(info map[string]string) (kind, version string) {
	if valkey := info["valkey_version"]; valkey != "" {
		return "Valkey", valkey
	}
	return "Redis", info["redis_version"]
}
