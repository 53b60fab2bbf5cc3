package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"lockcost/workloads"
	"lockcost/workloads/clients"
)

// clientsRate is the default --rate with out-of-process lock clients: what a small machine
// sustains while it also runs the servers.
const clientsRate = 200

// clientFlags select and configure out-of-process lock clients.
type clientFlags struct {
	custom []string
	config string
}

func (f *clientFlags) flags(set *pflag.FlagSet) {
	set.StringArrayVar(&f.custom, "client", nil, "also measure a custom lock client, as `NAME=COMMAND`; repeatable")
	markSecret(set.Lookup("client"))
	set.StringVar(&f.config, "client-config", "",
		"configuration `file` of the lock library")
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
		if _, err := workloads.Find(name); err == nil {
			return nil, false, fmt.Errorf("--client %s: a built-in path has that name", name)
		}
		custom = append(custom, clients.Custom(name, command))
		if !slices.ContainsFunc(names, func(spec string) bool { return strings.HasPrefix(spec+":", name+":") }) {
			names = append(names, name)
		}
	}
	for _, name := range names {
		if name == "all" {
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
		_, err = os.Stat(file)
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
		return errors.New("--client-config: --paths has no lock client, such as redisson")
	}
	return nil
}
