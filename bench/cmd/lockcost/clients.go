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
		"configuration `file` of the lock library in --paths, such as redisson.yaml")
}

// paths parses --paths and appends the custom clients. See findPaths.
func (f *clientFlags) paths(list string) (paths []workloads.Path, all bool, err error) {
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
		if !slices.Contains(strings.Split(list, ","), name) {
			list += "," + name
		}
	}
	if paths, all, err = findPaths(list, custom...); err != nil || f.config == "" {
		return paths, all, err
	}
	return paths, all, f.configure(paths)
}

// configure applies --client-config to the one lock library among paths.
func (f *clientFlags) configure(paths []workloads.Path) error {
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
