package main

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/flagvalue"
	"lockcost/env"
	"lockcost/env/container"
	"lockcost/env/process"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/workloads"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/postgres"
)

// The values of --env.
const (
	envProcess   = "process"
	envContainer = "container"
	envExternal  = results.ExternalEnv
)

// sentinelNodes is the name of the Sentinels in --nodes.
const sentinelNodes = "sentinel"

// serverFlags select how lockcost starts servers.
type serverFlags struct {
	env        string
	topology   env.Topology
	topologies []env.Topology // the topologies that the command supports
	replicas   int
	processes  process.Backend
	containers container.Backend
	// ledgerEngine is a key of ledgerEngines, or noLedger.
	ledgerEngine string

	nodeArgs, imageArgs []string // check parses them into the fields below, and into containers
	sentinels           int
	sentinelsGiven      bool
	nodes               map[string]int // by lock service name
}

// envFlag defines --env and --image. --env accepts process, container, and the values in more.
func (s *serverFlags) envFlag(set *pflag.FlagSet, more ...string) {
	backends := append([]string{envProcess, envContainer}, more...)
	set.StringVar(&s.env, "env", envProcess, "server `backend`: "+text.List(backends, "or"))
	oneOf(set, "env", backends...)
	images := defaultImages()
	var defaults []string
	for _, name := range slices.Sorted(maps.Keys(images)) {
		defaults = append(defaults, name+"="+images[name])
	}
	set.StringSliceVar(&s.imageArgs, "image", nil, "`list` of images for --env container, each as NAME=IMAGE (default "+
		"$LOCKCOST_NAME_IMAGE, else "+strings.Join(defaults, ", ")+")")
}

func defaultImages() map[string]string {
	images := map[string]string{"redis": container.DefaultRedisImage, "ledger": container.DefaultLedgerImage}
	for _, service := range workloads.Services() {
		images[service.Name] = service.Image
	}
	return images
}

var topologyHelp = map[env.Topology]string{
	env.TopologySentinel: "one primary, which clients find through Sentinel",
	env.TopologyEndpoint: "one address that follows the primary, as in a managed Redis",
	env.TopologyCluster:  "three shards",
}

// topologyFlag defines --topology. The first of the supported topologies is the default.
func (s *serverFlags) topologyFlag(set *pflag.FlagSet, supported ...env.Topology) {
	s.topologies = supported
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
	s.topologyFlag(set, env.TopologySentinel, env.TopologyCluster)
	s.replicas, s.sentinels = 1, 3
	s.nodes = map[string]int{workloads.RedlockNodes.Name: defaultNodes(workloads.RedlockNodes)}
	for _, service := range workloads.Services() {
		if service.MaxNodes > 1 {
			s.nodes[service.Name] = defaultNodes(service)
		}
	}
	replicasFlag(set, &s.replicas)
	s.nodesFlag(set)
	set.StringVar((*string)(durability), "durability", "",
		"fsync `mode` of all servers: relaxed (no write waits for fsync) or strict (every write does); "+
			"by default each keeps its own setting")
	oneOf(set, "durability", string(env.Relaxed), string(env.Strict))
	s.programFlags(set, noLedger)
}

func replicasFlag(set *pflag.FlagSet, replicas *int) {
	set.IntVar(replicas, "replicas", *replicas, "number of replicas of each primary")
}

// nodesFlag defines --nodes for the Sentinels and the lock services in s.nodes. Their present numbers are the defaults.
func (s *serverFlags) nodesFlag(set *pflag.FlagSet) {
	defaults := fmt.Sprint(sentinelNodes, "=", s.sentinels)
	for _, name := range slices.Sorted(maps.Keys(s.nodes)) {
		defaults += fmt.Sprint(",", name, "=", s.nodes[name])
	}
	set.StringSliceVar(&s.nodeArgs, "nodes", nil, "`list` of how many servers to start (default "+defaults+")")
}

// programFlags defines --redis-server and --ledger-engine, which accepts mysql, postgres, and the values in more.
func (s *serverFlags) programFlags(set *pflag.FlagSet, more ...string) {
	set.StringVar(&s.processes.RedisServer, "redis-server", "",
		"Redis or Valkey `program` to start (default redis-server, or else valkey-server)")
	flagvalue.Path.Mark(set, "redis-server")
	engines := append(slices.Sorted(maps.Keys(ledgerEngines)), more...)
	set.StringVar(&s.ledgerEngine, "ledger-engine", "mysql", "`database` to start: "+text.List(engines, "or"))
	oneOf(set, "ledger-engine", engines...)
}

func (s *serverFlags) parseNodes() error {
	counts, err := assignments("--nodes", s.nodeArgs, append(slices.Sorted(maps.Keys(s.nodes)), sentinelNodes))
	for name, count := range counts {
		switch n, err := strconv.Atoi(count); {
		case err != nil:
			return fmt.Errorf("--nodes %s=%s: want a number", name, count)
		case name == sentinelNodes:
			s.sentinels, s.sentinelsGiven = n, true
		default:
			s.nodes[name] = n
		}
	}
	return err
}

func (s *serverFlags) check() error {
	images, err := assignments("--image", s.imageArgs, slices.Sorted(maps.Keys(defaultImages())))
	if err := cmp.Or(err, s.parseNodes()); err != nil {
		return err
	}
	s.containers = container.Backend{RedisImage: images["redis"], LedgerImage: images["ledger"], ServiceImages: images}
	return cmp.Or(
		experiment.ErrorIf(s.replicas < 0 || s.replicas > env.MaxReplicas, "--replicas %d: must be from 0 to %d",
			s.replicas, env.MaxReplicas),
		experiment.ErrorIf(s.sentinels < 0 || s.sentinels > env.MaxSentinels, "--nodes sentinel=%d: must be from 0 to %d",
			s.sentinels, env.MaxSentinels),
		experiment.ErrorIf(s.topology == env.TopologyCluster && s.sentinelsGiven,
			"--nodes sentinel cannot be used with --topology cluster"),
		experiment.ErrorIf(len(images) > 0 && s.env != envContainer, "--image requires --env container"),
		experiment.ErrorIf(s.containers.LedgerImage != "" && ledgerEngines[s.ledgerEngine] != nil,
			"--image ledger is for MySQL: use --image postgres=IMAGE"),
		experiment.ErrorIf(s.processes.RedisServer != "" && s.env != envProcess, "--redis-server requires --env process"),
	)
}

// backend returns the backend that --env selects. The backend calls show to report slow steps.
func (s *serverFlags) backend(show func(experiment.Progress)) env.Backend {
	if s.env != envContainer {
		p := s.processes
		p.Notify = func(sentence string) { show(experiment.Progress{Notice: sentence}) }
		return env.WithLedger(p, ledgerEngines[s.ledgerEngine])
	}
	p := s.containers
	p.Progress = func(step string) { show(experiment.Progress{Step: step}) }
	return env.WithLedger(p, ledgerEngines[s.ledgerEngine])
}

// ledgerEngines maps the values of --ledger-engine that start a server to env.Spec.LedgerService.
var ledgerEngines = map[string]*env.ServerKind{"mysql": nil, "postgres": postgres.Servers}

// noLedger is the value of --ledger-engine that measures the locks alone.
const noLedger = "none"
