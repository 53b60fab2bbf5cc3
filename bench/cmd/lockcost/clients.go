package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/env"
	"lockcost/env/userfile"
	"lockcost/workloads"
	"lockcost/workloads/clients"
)

// clientsRate is the default --rate when a lock client runs in another process. It is the rate that a small
// machine sustains while it also runs the servers.
const clientsRate = 200

// clientFlags select and configure out-of-process lock clients.
type clientFlags struct {
	custom []string
	config string
	file   clients.Description // what the lock library read in the config file; set by describe
}

func (f *clientFlags) flags(set *pflag.FlagSet) {
	set.StringArrayVar(&f.custom, "client", nil, "also measure a custom lock client, as `NAME=COMMAND`; repeatable")
	markSecret(set.Lookup("client"))
	set.StringVar(&f.config, "client-config", "",
		"configuration `file` of the lock library")
	flagvalue.File.Mark(set, "client-config")
}

// paths parses --paths and appends the custom clients. all reports whether the list contains
// "all", in which case unsupported paths are skipped instead of rejected.
func (f *clientFlags) paths(list string) (paths []workloads.Path, all bool, err error) {
	names := splitList(list)
	var custom []clients.Client
	for _, arg := range f.custom {
		name, command, ok := strings.Cut(arg, "=")
		if !ok || name == "" || command == "" || strings.ContainsAny(name, ":, /") {
			return nil, false, errors.New("--client: must be NAME=COMMAND")
		}
		if path, err := workloads.Find(name); err == nil && path.Name == name {
			return nil, false, fmt.Errorf("--client %s: a built-in path has that name", name)
		}
		custom = append(custom, clients.Custom(name, command))
		if !slices.ContainsFunc(names, func(spec string) bool { return strings.HasPrefix(spec+":", name+":") }) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if strings.EqualFold(name, "all") {
			all = true
			paths = append(paths, workloads.All()...)
		} else if path, err := workloads.Find(name, custom...); err == nil {
			paths = append(paths, path)
		} else {
			return nil, false, fmt.Errorf("--paths: %w", err)
		}
	}
	return paths, all, f.configure(paths)
}

// configure applies --client-config to the one lock library among paths.
func (f *clientFlags) configure(paths []workloads.Path) error {
	if f.config == "" {
		return nil
	}
	file, err := filepath.Abs(f.config)
	if err == nil {
		_, err = userfile.Read(file) // the library would read it whatever its size
	}
	if err != nil {
		return fmt.Errorf("--client-config: %w", err)
	}
	name := ""
	for i, path := range paths {
		client := path.Client()
		switch {
		case client == nil || client.Language == "": // a custom client configures itself
		case name != "" && name != client.Name:
			return fmt.Errorf("--client-config: cannot apply to both %s and %s: measure them separately", name, client.Name)
		default:
			name, paths[i] = client.Name, path.WithConfig(file)
		}
	}
	if name == "" {
		return errors.New("--client-config: --paths has no built-in lock library, such as redisson")
	}
	return nil
}

// describe asks the lock library among paths to read the file of --client-config, and prints the settings in it that
// will not apply as they are written. It prints them even with --quiet, since they may matter to the results.
func (f *clientFlags) describe(c *cobra.Command, paths []workloads.Path) (err error) {
	i := slices.IndexFunc(paths, func(p workloads.Path) bool { return p.Client() != nil && p.Client().Config != "" })
	if i < 0 {
		return nil
	}
	if f.file, err = paths[i].Client().Describe(c.Context()); err != nil {
		return f.wrap(err)
	}
	for _, note := range f.file.Notes {
		fmt.Fprintf(c.ErrOrStderr(), "%s: %s\n", f.config, note)
	}
	return nil
}

// selectTopology makes the topology that the --client-config file is written for the default of --topology. It
// returns an error if the user has chosen another one, or if the command does not support it.
func (f *clientFlags) selectTopology(c *cobra.Command, servers *serverFlags) error {
	want, offered := f.file.Topology, servers.topologies
	if want == env.TopologyEndpoint && !slices.Contains(offered, want) {
		want = env.TopologySentinel // without faults, the primary's own address is enough
	}
	if want == clients.TopologyReplicated {
		want = env.TopologySentinel // something has to promote a replica, although the library does not ask it
	}
	switch {
	case want == "" || want == servers.topology:
	case !slices.Contains(offered, want):
		return f.wrap(fmt.Errorf("its %s needs the topology %s, which %s does not have", f.file.Setting, want, c.Name()))
	case c.Flags().Changed("topology"):
		return f.wrap(fmt.Errorf("its %s needs --topology %s, not %s", f.file.Setting, want, servers.topology))
	default:
		servers.topology = want
	}
	return nil
}

// checkServers returns a usage error if the servers do not have the topology that the library's file
// is written for.
func (f *clientFlags) checkServers(r env.Redis) error { return usage(f.wrap(f.file.CheckServers(r))) }

// wrap adds the name of the configuration file to an error. It returns nil for nil.
func (f *clientFlags) wrap(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("--client-config %s: %w", f.config, err)
}
