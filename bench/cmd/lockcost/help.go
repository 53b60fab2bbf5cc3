package main

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
)

const helpWidth = 100

// Help headings that several commands share.
const (
	groupCommon  = "Common flags"
	groupLoad    = "Load"
	groupLock    = "Lock"
	groupStarted = "Servers that lockcost starts"
	groupGeneral = "General flags" // flags without a group; always last
)

// group calls define to add flags to c, and lists these flags under the given heading in the help. Headings
// appear in the order of their first use.
func group(c *cobra.Command, heading string, define func(*pflag.FlagSet)) {
	set := &pflag.FlagSet{}
	define(set)
	set.VisitAll(func(flag *pflag.Flag) { annotate(flag, keyGroup, heading) })
	c.Flags().AddFlagSet(set)
}

// briefFlags maps a command to the flags that most of its users need. Its --help shows only these, and
// --help-all shows the rest. A command that is not listed always shows all of its flags.
var briefFlags = map[string][]string{
	"review": {
		"lock", "client-config", "guard", "effect", "rate", "slo", "instances", "pool", "sweep",
		"client-rtt", "replica-rtt", "ledger-rtt",
		"hold", "slow-payments", "slow-hold", "duplicates",
		"retries", "retry-delay", "ttl", "ledger-engine", "topology", "kills-per-year", "planned-failovers-per-year",
	},
	"check": {
		"config", "setup", "start", "create", "request", "state", "webhook", "ledger-engine", "only", "accept",
		"budget", "details", "logs",
	},
	"run": {
		"paths", "client-config", "rate", "hold", "client-rtt", "replica-rtt", "ledger-rtt", "redis", "ledger", "slo", "out",
		"rounds", "instances", "pool",
	},
	"sweep": {
		"rate", "slo", "instances", "pool", "client-rtt", "replica-rtt", "ledger-rtt", "paths", "max-rate", "redis",
		"sentinel", "ledger", "out",
	},
	"failover": {"paths", "client-config", "scenario", "quick", "trials", "rate", "replicas", "topology", "out"},
	"drill":    {"redis", "sentinel", "trigger", "paths", "client-config", "rate", "ledger", "timeout", "out"},
	"env":      {"replicas", "nodes", "topology", "ledger-engine"},
	"clean":    {"redis", "sentinel", "ledger"},
}

// flagHelp formats the flags of a command by group.
func flagHelp(c *cobra.Command) string {
	if names := briefFlags[c.Name()]; names != nil && !c.Flag("help-all").Changed {
		set := &pflag.FlagSet{}
		for _, name := range append(names, "help-all") {
			set.AddFlag(flagvalue.Unwrap(c.Flag(name)))
		}
		return "\nFlags:\n" + set.FlagUsagesWrapped(helpWidth)
	}
	var headings []string
	groups := map[string]*pflag.FlagSet{groupGeneral: {}}
	c.Flag("help").Usage = "print this help"
	c.Flags().SortFlags = false
	c.Flags().VisitAll(func(flag *pflag.Flag) {
		heading := cmp.Or(annotation(flag, keyGroup), groupGeneral)
		if groups[heading] == nil {
			groups[heading] = &pflag.FlagSet{}
			headings = append(headings, heading)
		}
		groups[heading].AddFlag(flagvalue.Unwrap(flag))
	})
	var help strings.Builder
	for _, heading := range append(headings, groupGeneral) {
		fmt.Fprintf(&help, "\n%s:\n%s", heading, groups[heading].FlagUsagesWrapped(helpWidth))
	}
	return help.String()
}

// printUsage replaces cobra's usage text, which lists all flags in one block.
func printUsage(c *cobra.Command) error {
	var help strings.Builder
	fmt.Fprintf(&help, "Usage:\n  %s\n", c.UseLine())
	if c.HasAvailableSubCommands() {
		help.WriteString("\nCommands:\n")
		for _, sub := range c.Commands() {
			if sub.IsAvailableCommand() {
				fmt.Fprintf(&help, "  %-11s %s\n", sub.Name(), sub.Short)
			}
		}
	}
	if c.HasExample() {
		fmt.Fprintf(&help, "\nExamples:\n%s\n", c.Example)
	}
	_, err := fmt.Fprint(c.OutOrStderr(), help.String(), flagHelp(c))
	return err
}
