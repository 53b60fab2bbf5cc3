package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/container"
	"lockcost/env/process"
	"lockcost/plots/text"
	"lockcost/workloads"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/postgres"
)

// The values of --env.
const (
	envProcess   = "process"
	envContainer = "container"
	envExternal  = "external"
)

const defaultPaths = "setnx,setnx-wait,fencing,idempotent"

// serverFlags select how lockcost starts servers.
type serverFlags struct {
	env                 string
	topology            env.Topology
	topologies          []env.Topology // the topologies that the command supports
	replicas, sentinels int
	nodes               map[string]*int // by lock service name
	processes           process.Provider
	containers          container.Provider
	images              map[string]*string // by lock service name
	ledger              string             // the value of --ledger; see ledgerEngines
}

// envFlag defines --env. It accepts process, container, and the values in more.
func (s *serverFlags) envFlag(set *pflag.FlagSet, more ...string) {
	providers := append([]string{envProcess, envContainer}, more...)
	set.StringVar(&s.env, "env", envProcess, "server `provider`: "+text.List(providers, "or"))
	oneOf(set, "env", providers...)
}

var topologyHelp = map[env.Topology]string{
	env.TopologySentinel: "one primary",
	env.TopologyEndpoint: "one address that follows the primary, as in a managed Redis",
	env.TopologyCluster:  "three shards",
}

// topologyFlag defines --topology. It accepts sentinel and the values in more.
func (s *serverFlags) topologyFlag(set *pflag.FlagSet, more ...env.Topology) {
	s.topologies = append([]env.Topology{env.TopologySentinel}, more...)
	var names, help []string
	for _, topology := range s.topologies {
		names = append(names, string(topology))
		help = append(help, fmt.Sprintf("%s (%s)", topology, topologyHelp[topology]))
	}
	set.StringVar((*string)(&s.topology), "topology", names[0], "Redis `topology`: "+text.List(help, "or"))
	oneOf(set, "topology", names...)
}

// stackFlags defines the flags that run, sweep and env share.
func (s *serverFlags) stackFlags(set *pflag.FlagSet, durability *env.Durability, defaultNodes func(*lock.Service) int) {
	s.topologyFlag(set, env.TopologyCluster)
	set.IntVar(&s.replicas, "replicas", 1, "number of replicas of each primary")
	set.IntVar(&s.sentinels, "sentinels", 3, "number of Sentinels")
	s.nodes = map[string]*int{workloads.RedlockNodes.Name: set.Int("redlock-nodes", defaultNodes(workloads.RedlockNodes),
		"number of Redlock nodes")}
	for _, service := range workloads.Services() {
		if service.MaxNodes > 1 {
			s.nodes[service.Name] = set.Int(service.Name+"-nodes", defaultNodes(service), "number of "+service.Title+" servers")
		}
	}
	set.StringVar((*string)(durability), "durability", "",
		"fsync `mode` of all servers: relaxed (no write waits for fsync) or strict (every write does); "+
			"by default each keeps its own setting")
	oneOf(set, "durability", string(env.Relaxed), string(env.Strict))
	redisServerFlag(set, &s.processes)
	s.imageFlags(set)
}

func redisServerFlag(set *pflag.FlagSet, p *process.Provider) {
	set.StringVar(&p.RedisServer, "redis-server", "", "`path` of the Redis or Valkey binary (default redis-server)")
}

const imageHelp = "container `image` of %s (default $%s, else %s)"

func (s *serverFlags) imageFlags(set *pflag.FlagSet) {
	set.StringVar(&s.containers.RedisImage, "redis-image", "",
		fmt.Sprintf(imageHelp, "Redis or Valkey", container.RedisImageVariable, container.DefaultRedisImage))
	set.StringVar(&s.containers.LedgerImage, "ledger-image", "",
		fmt.Sprintf(imageHelp, "MySQL or MariaDB", container.LedgerImageVariable, container.DefaultLedgerImage))
	s.images = map[string]*string{}
	for _, service := range workloads.Services() {
		s.images[service.Name] = set.String(service.Name+"-image", "",
			fmt.Sprintf(imageHelp, service.Title, service.Variable("_IMAGE"), service.Image))
	}
}

// values dereferences the values of a group of flags.
func values[T any](flags map[string]*T) map[string]T {
	all := map[string]T{}
	for name, value := range flags {
		all[name] = *value
	}
	return all
}

func (s *serverFlags) check(c *cobra.Command) error {
	containerFlags := []string{"redis-image", "ledger-image"}
	for name := range s.images {
		containerFlags = append(containerFlags, name+"-image")
	}
	name := firstSet(c, containerFlags...)
	return cmp.Or(
		experiment.ErrorIf(s.replicas < 0 || s.replicas > env.MaxReplicas, "--replicas %d: must be from 0 to %d",
			s.replicas, env.MaxReplicas),
		experiment.ErrorIf(s.sentinels < 0 || s.sentinels > env.MaxSentinels, "--sentinels %d: must be from 0 to %d",
			s.sentinels, env.MaxSentinels),
		experiment.ErrorIf(s.topology == env.TopologyCluster && c.Flags().Changed("sentinels"),
			"--sentinels cannot be used with --topology cluster"),
		experiment.ErrorIf(name != "" && s.env != envContainer, "--%s requires --env container", name),
		experiment.ErrorIf(s.containers.LedgerImage != "" && ledgerEngines[s.ledger] != nil,
			"--ledger-image is for MySQL: use --postgres-image"),
		experiment.ErrorIf(s.processes.RedisServer != "" && s.env != envProcess, "--redis-server requires --env process"),
	)
}

// provider returns the provider that --env selects. The provider calls show to report slow steps.
func (s *serverFlags) provider(show func(experiment.Progress)) env.Provider {
	if s.env == envProcess {
		return ledgerProvider{s.processes, ledgerEngines[s.ledger]}
	}
	p := s.containers
	p.ServiceImages = values(s.images)
	p.Progress = func(step string) { show(experiment.Progress{Step: step}) }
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
