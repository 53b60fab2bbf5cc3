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
	"lockcost/workloads/lock"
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
	if err := f.skipUnsupported(nil); err != nil {
		return err
	}
	need := p.Spec().Replicas
	return cmp.Or(
		experiment.ErrorIf(named != "", "%s cannot be used with --env %s", named, f.env),
		experiment.ErrorIf(p.WaitReplicas > env.MaxReplicas,
			"--wait-replicas %d: must be at most %d", p.WaitReplicas, env.MaxReplicas),
		experiment.ErrorIf(c.Flags().Changed("replicas") && f.replicas < need,
			"--replicas %d: a path waits for %d", f.replicas, need),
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
	servers, err := f.external.backend()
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
	f.plan.Ledger = servers.Ledger != ""
	f.plan.SkipUnsupported = f.plan.SkipUnsupported || !c.Flags().Changed("paths")
	missing := map[*lock.Service]string{}
	if n := len(servers.RedlockNodes); n > 0 {
		f.plan.Nodes = map[string]int{workloads.RedlockNodes.Name: n}
	} else {
		missing[workloads.RedlockNodes] = "--redlock"
	}
	for _, s := range workloads.Services() {
		if servers.Services[s.ServerKind] == nil {
			missing[s] = "--" + s.Name
		}
	}
	return f.skipUnsupported(missing)
}

// skipUnsupported drops the paths that the servers cannot run, if the plan allows that.
// missing maps each service without an address to its flag.
func (f *runFlags) skipUnsupported(missing map[*lock.Service]string) error {
	p, supported := f.plan, []workloads.Path{}
	for _, path := range p.Paths {
		reason := ""
		if path.NeedsLedger() && !p.Ledger {
			reason = "needs a ledger"
		}
		if path.Synced() && p.Durability == env.Relaxed {
			reason = fmt.Sprintf("needs fsync, which --durability %s disables", env.Relaxed)
		}
		for _, service := range path.Services() {
			if flag := missing[service]; flag != "" {
				reason = fmt.Sprintf("no %s was given", flag)
				if !p.SkipUnsupported {
					return fmt.Errorf("--paths %s: needs the addresses of its servers in %s", path.Label(), flag)
				}
			}
		}
		if reason != "" && p.SkipUnsupported {
			p.Skipped = append(p.Skipped, fmt.Sprintf("path %s: %s", path.Label(), reason))
		} else {
			supported = append(supported, path) // if it is unsupported, Plan.Check reports why
		}
	}
	p.Paths = supported
	return nil
}

// start starts the servers that need describes, or connects to the user's.
func (f *runFlags) start(c *cobra.Command, need env.Spec,
	show func(experiment.Progress)) (stack *env.Stack, err error) {
	backend := f.backend(show)
	if f.env == envExternal {
		servers, err := f.external.backend()
		if err != nil {
			return nil, err
		}
		servers.Drivers = f.plan.Share.Count
		backend = servers
		f.external.announce(c, f.quiet)
	} else {
		show(experiment.Progress{Step: "starting the servers"})
	}
	stack, err = backend.Start(c.Context(), f.stackSpec(need))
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
	if f.env == envExternal {
		need.Replicas = 0 // each path checks for the replicas that it needs
		return need
	}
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
