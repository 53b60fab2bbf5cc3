package main

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/programs"
	"lockcost/workloads"
)

// checkServers decides between the user's servers and ones that lockcost starts, and
// rejects flags that apply only to the other kind.
func (f *runFlags) checkServers(c *cobra.Command) error {
	named := f.external.named()
	if named != "" && !c.Flags().Changed("env") {
		f.env = envExternal
	}
	if err := f.clients.describe(c, f.plan.Paths); err != nil {
		return err
	}
	if err := f.clients.selectTopology(c, &f.serverFlags); err != nil {
		return err
	}
	if err := f.serverFlags.check(); err != nil {
		return err
	}
	f.plan.Nodes = f.nodes
	if f.env == envExternal {
		return f.checkExternal(c)
	}
	p := f.plan
	p.Ledger = f.ledgerEngine != noLedger
	f.explicitTopology = c.Flags().Changed("replicas") || f.sentinelsGiven
	if err := p.SkipPaths(nil); err != nil {
		return err
	}
	need := p.Spec().Replicas
	return cmp.Or(
		experiment.ErrorIf(named != "", "%s cannot be used with --env %s", named, f.env),
		experiment.ErrorIf(p.WaitReplicas > env.MaxReplicas,
			"--wait-replicas %d: must be at most %d", p.WaitReplicas, env.MaxReplicas),
		experiment.ErrorIf(c.Flags().Changed("replicas") && f.replicas < need,
			"--replicas %d: a path waits for %d: raise it, or leave the paths with WAIT out of --paths", f.replicas, need),
		f.checkCluster(),
	)
}

// checkCluster rejects paths that cannot run with --topology cluster.
func (f *runFlags) checkCluster() error {
	for _, path := range f.plan.Paths {
		if err := path.CheckCluster(); err != nil && f.topology == env.TopologyCluster {
			return fmt.Errorf("--topology cluster: %w", err)
		}
	}
	return nil
}

// checkExternal rejects the flags that do not apply to the user's own servers, and adapts the plan to the
// servers that were given.
func (f *runFlags) checkExternal(c *cobra.Command) error {
	servers, err := f.external.backend(f.plan.Uses(workloads.Redis) || f.driver != "") // drivers meet in Redis
	if err != nil {
		return err
	}
	if f.ledgerEngine == noLedger && servers.Ledger != "" {
		return fmt.Errorf("--ledger-engine none cannot be used with %s", origin(c.Flag("ledger")))
	}
	startedOnly := []string{"replica-rtt", "client-rtt"}
	c.Flags().VisitAll(func(flag *pflag.Flag) {
		harmless := flag.Name == "env" || flag.Name == "ledger-engine" && f.ledgerEngine == noLedger
		if annotation(flag, keyGroup) == groupStarted && !harmless {
			startedOnly = append(startedOnly, flag.Name)
		}
	})
	if name := firstSet(c, startedOnly...); name != "" {
		return fmt.Errorf("--%s applies only to servers that lockcost starts (--env process), but %s is set",
			name, f.external.named())
	}
	f.plan.SkipUnsupported = f.plan.SkipUnsupported || !c.Flags().Changed("paths")
	if err := f.plan.AdaptTo(servers); err != nil {
		return err
	}
	return f.plan.CheckJobRateOn(servers)
}

// start starts the servers that the plan needs, or connects to the user's.
func (f *runFlags) start(c *cobra.Command, show func(experiment.Progress)) (stack *env.Stack, err error) {
	if f.env == envExternal {
		servers, _ := f.external.backend(false) // checkExternal has validated it
		f.external.announce(c, f.quiet)
		stack, err = f.plan.Connect(c.Context(), servers)
	} else {
		show(experiment.Progress{Step: "starting the servers"})
		stack, err = f.backend(show).Start(c.Context(), f.stackSpec(f.experiment().Spec()))
	}
	if _, missing := errors.AsType[*programs.MissingError](err); missing {
		return nil, fmt.Errorf("%w; or use --env container, or your own servers with --redis", err)
	}
	if err != nil {
		return nil, err
	}
	if err := f.clients.checkServers(stack.Redis); err != nil {
		return nil, errors.Join(err, stack.Close())
	}
	for _, warning := range f.plan.Warnings(stack) {
		show(experiment.Progress{Warning: warning})
	}
	return stack, nil
}

// stackSpec adds the servers that the flags request to those that the paths need.
func (f *runFlags) stackSpec(need env.Spec) env.Spec {
	if f.plan.Uses(workloads.Redis) || f.explicitTopology { // otherwise only ping uses Redis
		need.Replicas = max(need.Replicas, f.replicas)
		need.Sentinels = f.sentinels
	}
	need.Topology = f.topology
	if f.topology == env.TopologyCluster {
		need.Sentinels = 0
	}
	need.Pin = placement.Current().Pin()
	return need
}
