package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench"
	"lockcost/env"
	"lockcost/env/container"
	"lockcost/env/process"
	"lockcost/workloads"
	"lockcost/workloads/clients"
	"lockcost/workloads/lock"
)

// The values of --env.
const (
	envProcess   = "process"
	envContainer = "container"
	envExternal  = "external"
)

// serverFlags are the flags for how servers are started.
type serverFlags struct {
	env        string
	containers container.Provider
	images     map[string]*string // images of lock services in containers, by their names
	redis      string             // path of the program
}

// nodeFlags say how many servers to start for each lock service, by its name.
type nodeFlags map[string]*int

func newNodeFlags(set *pflag.FlagSet, defaultCount func(*lock.Service) int) nodeFlags {
	f := nodeFlags{workloads.RedlockNodes.Name: set.Int("redlock-nodes", defaultCount(workloads.RedlockNodes), "independent Redis servers to start for redlock")}
	for _, s := range workloads.Services() {
		if s.MaxNodes > 1 {
			f[s.Name] = set.Int(s.Name+"-nodes", defaultCount(s), "servers of "+s.Title+" to start for paths that need them")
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
	set.StringVar(&s.env, "env", envProcess, help)
}

func (s *serverFlags) programFlag(set *pflag.FlagSet) {
	set.StringVar(&s.redis, "redis-server", "", "process: program to run instead of the installed redis-server")
}

func (s *serverFlags) imageFlags(set *pflag.FlagSet) {
	s.redisImageFlags(set)
	set.StringVar(&s.containers.LedgerImage, "ledger-image", "", fmt.Sprintf("container: image of MySQL or MariaDB (default $%s, else %s)", container.LedgerImageVariable, container.DefaultLedgerImage))
	s.images = map[string]*string{}
	for _, service := range workloads.Services() {
		s.images[service.Name] = set.String(service.Name+"-image", "", fmt.Sprintf("container: image of %s (default $%s, else %s)",
			service.Title, service.Variable("_IMAGE"), service.Image))
	}
}

// redisImageFlags defines the flags for a Redis in a container, without a
// ledger.
func (s *serverFlags) redisImageFlags(set *pflag.FlagSet) {
	set.StringVar(&s.containers.RedisImage, "redis-image", "", fmt.Sprintf("container: image of Redis or Valkey (default $%s, else %s)", container.RedisImageVariable, container.DefaultRedisImage))
}

// check checks that the flags fit together. allowed are the possible values of
// --env.
func (s *serverFlags) check(c *cobra.Command, allowed ...string) error {
	containerFlags := []string{"redis-image", "ledger-image"}
	for name := range s.images {
		containerFlags = append(containerFlags, name+"-image")
	}
	name := firstSet(c, containerFlags...)
	return cmp.Or(
		bench.ErrorIf(!slices.Contains(allowed, s.env), "--env %q: must be %s", s.env, strings.Join(allowed, " or ")),
		bench.ErrorIf(name != "" && s.env != envContainer, "--%s is about containers: add --env container", name),
		bench.ErrorIf(s.redis != "" && s.env != envProcess, "--redis-server is a program of this machine: it needs --env %s", envProcess),
	)
}

// provider returns what starts the servers. It calls show at steps that take
// long.
func (s *serverFlags) provider(show func(bench.Progress)) env.Provider {
	if s.env == envProcess {
		return process.Provider{RedisServer: s.redis}
	}
	p := s.containers
	p.ServiceImages = map[string]string{}
	for name, image := range s.images {
		p.ServiceImages[name] = *image
	}
	p.Progress = func(step string) { show(bench.Progress{Step: step}) }
	return p
}

// findPaths reads --paths, which may name the user's own lock clients. lenient means
// that "all" is in the list: paths that the servers cannot run may then be left out.
func findPaths(list string, custom ...clients.Client) (paths []workloads.Path, lenient bool, err error) {
	for name := range strings.SplitSeq(list, ",") {
		if strings.TrimSpace(name) == "all" {
			lenient = true
			paths = append(paths, workloads.All()...)
			continue
		}
		path, err := workloads.Find(name, custom...)
		if err != nil {
			return nil, false, fmt.Errorf("--paths: %w", err)
		}
		paths = append(paths, path)
	}
	return paths, lenient, nil
}

// firstSet returns the first of these flags that the user gave, or "".
func firstSet(c *cobra.Command, names ...string) string {
	if i := slices.IndexFunc(names, c.Flags().Changed); i >= 0 {
		return names[i]
	}
	return ""
}
