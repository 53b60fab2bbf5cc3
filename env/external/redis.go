package external

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/dustin/go-humanize/english"

	"lockcost/env"
)

// probe finds the optional commands that the primary lacks.
func probe(ctx context.Context, r env.Redis) (env.Unavailable, error) {
	server := "Redis at " + r.Primary
	o := r.Options(r.Primary)
	if err := checkDial(ctx, server, o); err != nil {
		return nil, err
	}
	unavailable, err := env.Probe(ctx, r)
	if env.IsDisconnect(err) && (r.Username != "" || r.DB != 0) {
		r.Username, r.DB = "", 0
		if _, err := env.Probe(ctx, r); !env.IsDisconnect(err) {
			return nil, fmt.Errorf("%s accepts no user name or database number: remove them from the address", server)
		}
	}
	if err != nil {
		return nil, explain(ctx, server, o, err)
	}
	return unavailable, nil
}

// checkPrimary checks that r.Primary is a primary and has at least this many replicas online.
// It returns its INFO, or nil if that is unavailable.
func checkPrimary(ctx context.Context, r env.Redis, online int) (map[string]string, error) {
	server := "Redis at " + r.Primary
	info, err := serverInfo(ctx, r, server, r.Primary)
	switch n := env.OnlineReplicas(info); {
	case err != nil || info["role"] == "":
		return nil, err
	case info["role"] != "master":
		return nil, fmt.Errorf("%s is a replica of %s:%s; give the primary's address",
			server, info["master_host"], info["master_port"])
	case n < online:
		return nil, fmt.Errorf("%s has %s online and needs %d: %s",
			server, english.Plural(n, "replica", ""), online, cmp.Or(env.SyncAdvice(info), "attach one with REPLICAOF"))
	}
	return info, nil
}

// serverInfo returns the parsed INFO of a Redis, or nil if INFO is unavailable.
// It fails for a Sentinel.
func serverInfo(ctx context.Context, r env.Redis, server, addr string) (map[string]string, error) {
	o := r.Options(addr)
	if err := checkDial(ctx, server, o); err != nil || !r.Supports(env.CmdInfo) {
		return nil, err
	}
	c := r.Client(addr)
	defer c.Close()
	info, err := env.ReadInfo(ctx, c)
	if err != nil {
		return nil, explain(ctx, server, o, err)
	}
	if info["redis_mode"] == "sentinel" || info["server_mode"] == "sentinel" { // Valkey uses server_mode
		return nil, fmt.Errorf("%s is a Sentinel: pass it with --sentinel", server)
	}
	return info, nil
}

// addRedlockNodes adds the Redlock nodes to s. It checks that each is a primary and that no server is given twice,
// so that one crash costs only one vote. Unreachable servers stay in s.RedlockNodes, because they count toward the
// size of the quorum.
func addRedlockNodes(ctx context.Context, s *env.Stack) error {
	seen := map[string]string{} // addresses, by run id
	if s.Redis.Primary != "" && len(s.RedlockNodes) > 0 {
		info, err := serverInfo(ctx, s.Redis, "Redis at "+s.Redis.Primary, s.Redis.Primary)
		if err != nil {
			return err
		}
		seen[info["run_id"]] = s.Redis.Primary
	}
	up, err := checkQuorum(s, s.RedlockNodes, func(addr string) error {
		server := "Redlock node at " + addr
		info, err := serverInfo(ctx, s.Redis, server, addr)
		if err != nil || info["role"] == "" {
			return err
		}
		if info["role"] != "master" {
			return fmt.Errorf("%s is a replica of %s:%s: Redlock needs standalone primaries",
				server, info["master_host"], info["master_port"])
		}
		if info["cluster_enabled"] == "1" {
			return fmt.Errorf("%s is a Redis Cluster node: Redlock needs standalone primaries", server)
		}
		if other, duplicate := seen[info["run_id"]]; duplicate {
			return fmt.Errorf("%s is the same server as the one at %s: Redlock needs distinct servers", server, other)
		}
		seen[info["run_id"]] = addr
		return nil
	})
	addNodes(s, "redlock", env.Node{Kind: env.KindRedis}, s.RedlockNodes, up)
	return err
}

// warnEviction warns about each Redis that may evict a lock while it is held.
// Locks have a TTL, so every policy except noeviction may evict them.
func warnEviction(ctx context.Context, s *env.Stack) error {
	for _, n := range s.Nodes {
		if n.Kind != env.KindRedis {
			continue
		}
		server := "Redis at " + n.Addr
		info, err := serverInfo(ctx, s.Redis, server, n.Addr)
		if err != nil {
			return err
		}
		policy := info["maxmemory_policy"]
		if info["maxmemory"] == "0" || !strings.HasPrefix(policy, "allkeys-") && !strings.HasPrefix(policy, "volatile-") {
			continue
		}
		s.Warnings = append(s.Warnings, fmt.Sprintf("%s has maxmemory-policy %s: when its memory is full (maxmemory %s), "+
			"it can evict a lock that is still held, and another client then gets it. Keep locks on a server with "+
			"maxmemory-policy noeviction.",
			server, policy, info["maxmemory_human"]))
	}
	return nil
}
