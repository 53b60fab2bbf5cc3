package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench"
	"lockcost/env"
	"lockcost/env/assembly"
	"lockcost/env/container"
	"lockcost/env/process"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/postgres"
)

// The values of --env.
const (
	envProcess   = "process"
	envContainer = "container"
	envExternal  = "external"
)

const (
	defaultPaths   = "setnx,setnx-wait,fencing,idempotent"
	durabilityHelp = "fsync `mode`: relaxed (no server syncs) or strict (all do); " +
		"by default each server keeps its own setting"
)

// serverFlags select how lockcost starts servers.
type serverFlags struct {
	env        string
	topology   env.Topology
	containers container.Provider
	images     map[string]*string // by lock service name
	redis      string             // path of redis-server
	ledger     string             // a key of ledgerEngines selects the engine
}

// nodeFlags maps a lock service's name to the number of servers to start.
type nodeFlags map[string]*int

func newNodeFlags(set *pflag.FlagSet, defaultCount func(*lock.Service) int) nodeFlags {
	f := nodeFlags{workloads.RedlockNodes.Name: set.Int("redlock-nodes", defaultCount(workloads.RedlockNodes),
		"number of Redlock nodes")}
	for _, s := range workloads.Services() {
		if s.MaxNodes > 1 {
			f[s.Name] = set.Int(s.Name+"-nodes", defaultCount(s), "number of "+s.Title+" servers")
		}
	}
	return f
}

func (f nodeFlags) counts() map[string]int {
	nodes := map[string]int{}
	for name, n := range f {
		nodes[name] = *n
	}
	return nodes
}

func (s *serverFlags) envFlag(set *pflag.FlagSet, help string) {
	set.StringVar(&s.env, "env", envProcess, "server `provider`: "+help)
}

func (s *serverFlags) topologyFlag(set *pflag.FlagSet) {
	set.StringVar((*string)(&s.topology), "topology", string(env.TopologySentinel),
		"Redis `topology`: sentinel (one primary) or cluster (three shards)")
}

func (s *serverFlags) programFlag(set *pflag.FlagSet) {
	set.StringVar(&s.redis, "redis-server", "", "`path` of the Redis or Valkey binary (default redis-server)")
}

func (s *serverFlags) imageFlags(set *pflag.FlagSet) {
	s.redisImageFlags(set)
	set.StringVar(&s.containers.LedgerImage, "ledger-image", "",
		fmt.Sprintf("container `image` of MySQL or MariaDB (default $%s, else %s)",
			container.LedgerImageVariable, container.DefaultLedgerImage))
	s.images = map[string]*string{}
	for _, service := range workloads.Services() {
		s.images[service.Name] = set.String(service.Name+"-image", "",
			fmt.Sprintf("container `image` of %s (default $%s, else %s)",
				service.Title, service.Variable("_IMAGE"), service.Image))
	}
}

func (s *serverFlags) redisImageFlags(set *pflag.FlagSet) {
	set.StringVar(&s.containers.RedisImage, "redis-image", "",
		fmt.Sprintf("container `image` of Redis or Valkey (default $%s, else %s)",
			container.RedisImageVariable, container.DefaultRedisImage))
}

// check validates the flags. allowed lists the command's values for --env.
func (s *serverFlags) check(c *cobra.Command, allowed ...string) error {
	containerFlags := []string{"redis-image", "ledger-image"}
	for name := range s.images {
		containerFlags = append(containerFlags, name+"-image")
	}
	name := firstSet(c, containerFlags...)
	return cmp.Or(
		bench.ErrorIf(!slices.Contains(allowed, s.env), "--env %q: must be %s", s.env, strings.Join(allowed, " or ")),
		bench.ErrorIf(assembly.Check(env.Spec{Topology: s.topology}) != nil,
			"--topology %q: must be sentinel or cluster", s.topology),
		bench.ErrorIf(s.topology == env.TopologyCluster && c.Flags().Changed("sentinels"),
			"--sentinels cannot be used with --topology cluster"),
		bench.ErrorIf(name != "" && s.env != envContainer, "--%s requires --env container", name),
		bench.ErrorIf(s.containers.LedgerImage != "" && ledgerEngines[s.ledger] != nil,
			"--ledger-image is for MySQL: use --postgres-image"),
		bench.ErrorIf(s.redis != "" && s.env != envProcess, "--redis-server requires --env %s", envProcess),
	)
}

// provider returns the provider that --env selects. It reports slow steps to show.
func (s *serverFlags) provider(show func(bench.Progress)) env.Provider {
	if s.env == envProcess {
		return ledgerProvider{process.Provider{RedisServer: s.redis}, ledgerEngines[s.ledger]}
	}
	p := s.containers
	p.ServiceImages = map[string]string{}
	for name, image := range s.images {
		p.ServiceImages[name] = *image
	}
	p.Progress = func(step string) { show(bench.Progress{Step: step}) }
	return ledgerProvider{p, ledgerEngines[s.ledger]}
}

// ledgerEngines maps the values of --ledger that start a server to env.Spec.LedgerService.
var ledgerEngines = map[string]*env.Service{"mysql": nil, "postgres": postgres.Servers}

func isLedgerEngine(value string) bool {
	_, ok := ledgerEngines[value]
	return ok
}

// ledgerProvider starts every ledger with the chosen engine.
type ledgerProvider struct {
	env.Provider
	service *env.Service
}

func (p ledgerProvider) Start(ctx context.Context, spec env.Spec) (*env.Stack, error) {
	spec.LedgerService = p.service
	return p.Provider.Start(ctx, spec)
}

// findPaths parses --paths. all reports whether the list contains "all", in which case
// unsupported paths are skipped instead of rejected.
func findPaths(list string, custom ...clients.Client) (paths []workloads.Path, all bool, err error) {
	for name := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(name) == "all" {
			all = true
			paths = append(paths, workloads.All()...)
			continue
		}
		path, err := workloads.Find(name, custom...)
		if err != nil {
			return nil, false, fmt.Errorf("--paths: %w", err)
		}
		paths = append(paths, path)
	}
	return paths, all, nil
}
