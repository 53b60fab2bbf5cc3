package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockcost/bench/safety/failover"
	"lockcost/plots/text"
	"lockcost/workloads"
)

// catalogEntry is one item of `lockcost list`.
type catalogEntry struct {
	Name    string   `json:"name"`
	Summary string   `json:"summary"`
	Details []string `json:"details,omitempty"`
}

var catalogs = map[string]func() []catalogEntry{"paths": listPaths, "guards": listGuards, "scenarios": listScenarios}

func newList() *cobra.Command {
	var o output
	c := &cobra.Command{
		Use:   "list paths|guards|scenarios",
		Short: "List the paths, the guards or the failover scenarios",
		Long: `List prints the paths that --paths accepts, the guards that a lock can be combined with, or the
scenarios that "lockcost failover --scenario" accepts.

Options follow the name of a path, as in setnx:guard=conditional. Every lock accepts guard=NAME.
With provider-key=yes, a path sends an idempotency key to the payment provider, and with
provider-key=intent or order-intent it pays through a stored payment intent. A guard that checks
fencing tokens gets them from the lock, unless the token option names another source: ledger, etcd
or zookeeper.

The scenarios marked as core are those needed for the table of what each fault can do.`,
		Example: `  lockcost list paths
  lockcost list scenarios --format json`,
		ValidArgs: slices.Sorted(maps.Keys(catalogs)),
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) != 1 || catalogs[args[0]] == nil {
				return usage(errors.New("list takes one argument: paths, guards or scenarios"))
			}
			entries := catalogs[args[0]]()
			return o.print(c, entries, func(w io.Writer) error { return writeCatalog(w, entries) })
		},
	}
	o.flags(c)
	return c
}

func writeCatalog(w io.Writer, entries []catalogEntry) error {
	width := 0
	for _, e := range entries {
		width = max(width, len(e.Name)+2)
	}
	indent := strings.Repeat(" ", width)
	var lines []string
	for _, e := range entries {
		lines = append(lines, text.Wrap(e.Name+indent[len(e.Name):], indent, e.Summary)...)
		for _, detail := range e.Details {
			lines = append(lines, text.Wrap(indent+"  ", indent+"    ", detail)...)
		}
	}
	_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
	return err
}

func listPaths() (entries []catalogEntry) {
	for _, p := range workloads.Catalog() {
		entries = append(entries, catalogEntry{p.Name, p.Summary, p.OptionsHelp()})
	}
	return entries
}

func listGuards() (entries []catalogEntry) {
	for _, g := range workloads.Guards() {
		entries = append(entries, catalogEntry{g.Name, g.Summary, []string{"Schema change: " + g.SchemaChange + "."}})
	}
	return entries
}

func listScenarios() (entries []catalogEntry) {
	for _, s := range failover.Catalog() {
		var tags []string
		if s.Core {
			tags = append(tags, "core")
		}
		if s.Topology != "" {
			tags = append(tags, string(s.Topology))
		}
		for _, service := range s.For {
			if service != nil {
				tags = append(tags, service.Name)
			}
		}
		e := catalogEntry{Name: s.Label(), Summary: s.Summary}
		if tags != nil {
			e.Summary += " [" + strings.Join(tags, ", ") + "]"
		}
		entries = append(entries, e)
	}
	return entries
}
