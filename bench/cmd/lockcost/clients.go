package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"lockcost/workloads"
	"lockcost/workloads/clients"
)

// clientsRate is what a small machine has CPU for that also runs the servers, per
// second.
const clientsRate = 200

// clientFlags are about the lock clients that teams use.
type clientFlags struct {
	custom []string
	config string
}

func (f *clientFlags) flags(set *pflag.FlagSet) {
	set.StringArrayVar(&f.custom, "client", nil, "measure a lock client of your own too, NAME='COMMAND': workloads/clients/README.md says what it must do")
	set.StringVar(&f.config, "client-config", "", "your team's settings of the lock client among the paths, such as redisson.yaml")
}

// paths reads --paths, and adds the user's own clients to them.
func (f *clientFlags) paths(list string) (paths []workloads.Path, lenient bool, err error) {
	var custom []clients.Client
	for _, arg := range f.custom {
		name, command, ok := strings.Cut(arg, "=")
		if !ok || name == "" || command == "" || strings.ContainsAny(name, ":, /") {
			return nil, false, fmt.Errorf("--client %q: must be NAME='COMMAND'", arg)
		}
		if _, err := workloads.Find(name); err == nil {
			return nil, false, fmt.Errorf("--client %s: there is a path of that name", name)
		}
		custom = append(custom, clients.Custom(name, command))
		if !slices.Contains(strings.Split(list, ","), name) {
			list += "," + name
		}
	}
	if paths, lenient, err = findPaths(list, custom...); err != nil || f.config == "" {
		return paths, lenient, err
	}
	return paths, lenient, f.configure(paths)
}

// configure has the lock client among the paths use the team's settings.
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
		case client == nil || client.Language == "": // a program of their own knows its settings
		case name != "" && name != client.Name:
			return fmt.Errorf("--client-config: it cannot be for both %s and %s: measure one of them at a time", name, client.Name)
		default:
			name, paths[i] = client.Name, path.WithConfig(file)
		}
	}
	if name == "" {
		return fmt.Errorf("--client-config: there is no lock client among the paths, such as redisson")
	}
	return nil
}
