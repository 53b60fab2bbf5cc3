package main

import (
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"lockcost/bench"
	"lockcost/env"
	"lockcost/env/assembly"
	"lockcost/env/placement"
	"lockcost/workloads"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
)

// checkServers checks that the flags about servers fit together.
func (f *runFlags) checkServers(c *cobra.Command) error {
	if err := f.serverFlags.check(c, envProcess, envContainer, envExternal); err != nil {
		return err
	}
	p, owned := f.plan, f.env != envExternal
	f.explicitTopology = firstSet(c, "replicas", "sentinels") != ""
	p.Ledger = f.ledger != "none" && (owned || f.ledger != "")
	yours := []string{"redis", "replicas-at", "sentinel", "master-name", "via", "redlock-at", "tls-ca", "tls-cert", "tls-key"}
	started := []string{"replicas", "sentinels", "redlock-nodes", "durability"}
	for _, s := range workloads.Services() {
		yours, started = append(yours, s.Name), append(started, s.Name+"-nodes")
	}
	if !owned {
		started, far := firstSet(c, started...), firstSet(c, "replica-rtt", "ledger-rtt", "client-rtt", "rtt-jitter")
		return cmp.Or(
			bench.ErrorIf(far != "", "--%s needs servers that lockcost starts: it cannot add distance between your own", far),
			bench.ErrorIf(started != "", "--%s is about servers to start: with --env external give the addresses of yours, as they are", started),
			bench.ErrorIf(f.servers.Redis == "" && len(f.servers.Sentinels) == 0,
				"--env external: give --redis, or --sentinel and --master-name: every run also measures PING, so it always needs a Redis"),
			f.checkExternal(),
		)
	}
	if err := f.skipUnsupported(nil); err != nil {
		return err
	}
	outside, need := firstSet(c, yours...), p.Spec().Replicas
	return cmp.Or(
		bench.ErrorIf(outside != "", "--%s is about servers of yours: add --env external", outside),
		bench.ErrorIf(f.ledger != "" && f.ledger != "none", "--ledger names a server of yours: add --env external, or use --ledger none"),
		bench.ErrorIf(f.replicas < 0 || max(f.replicas, p.WaitReplicas) > assembly.MaxReplicas,
			"--replicas %d, --wait-replicas %d: must be from 0 to %d", f.replicas, p.WaitReplicas, assembly.MaxReplicas),
		bench.ErrorIf(c.Flags().Changed("replicas") && f.replicas < need, "--replicas %d: a path waits for %d: start as many, or leave it out", f.replicas, need),
		bench.ErrorIf(f.sentinels < 0 || f.sentinels > assembly.MaxSentinels, "--sentinels %d: must be from 0 to %d", f.sentinels, assembly.MaxSentinels),
	)
}

// checkExternal checks the addresses of the user's servers.
func (f *runFlags) checkExternal() error {
	if f.plan.Ledger {
		if _, err := ledger.Config(f.ledger); err != nil {
			return fmt.Errorf("--ledger: %w", err)
		}
		f.servers.Ledger = f.ledger
	}
	f.servers.Services = map[*env.Service][]string{}
	missing := map[*lock.Service]string{}
	if n := len(f.servers.RedlockNodes); n > 0 {
		f.plan.Nodes = map[string]int{workloads.RedlockNodes.Name: n} // one for each address
	} else {
		missing[workloads.RedlockNodes] = "--redlock-at"
	}
	for _, s := range workloads.Services() {
		if addrs := *f.addresses[s.Service]; len(addrs) > 0 {
			f.servers.Services[s.Service] = addrs
		} else {
			missing[s] = "--" + s.Name
		}
	}
	if err := f.skipUnsupported(missing); err != nil {
		return err
	}
	return f.servers.Check()
}

// skipUnsupported leaves out the paths that the servers cannot run, if --paths has
// "all". missing are the services without an address, each with its flag.
func (f *runFlags) skipUnsupported(missing map[*lock.Service]string) error {
	p, supported := f.plan, []workloads.Path{}
	for _, path := range p.Paths {
		reason := ""
		if path.NeedsLedger() && !p.Ledger {
			reason = "it needs a ledger"
		}
		if path.Synced() && p.Durability == env.Relaxed {
			reason = fmt.Sprintf("it waits for disks, and with --durability %s no server does", env.Relaxed)
		}
		for _, service := range path.Services() {
			if flag := missing[service]; flag != "" {
				reason = fmt.Sprintf("no %s was given", flag)
				if !p.SkipUnsupported {
					return fmt.Errorf("--paths %s: give %s host:port,… of your servers, or leave the path out", path.Label(), flag)
				}
			}
		}
		if reason != "" && p.SkipUnsupported {
			p.Skipped = append(p.Skipped, fmt.Sprintf("path %s: %s", path.Label(), reason))
		} else {
			supported = append(supported, path) // the plan's own check says what is wrong with it
		}
	}
	p.Paths = supported
	return nil
}

// start starts the servers, or connects to the user's. need has those that are
// needed. show is called at steps that take long.
func (f *runFlags) start(ctx context.Context, need env.Spec, show func(bench.Progress)) (*env.Stack, error) {
	provider, step := f.provider(show), "starting the servers"
	if f.env == envExternal {
		provider, step = f.servers, "looking for your servers"
	}
	show(bench.Progress{Step: step})
	stack, err := provider.Start(ctx, f.stackSpec(need))
	if err != nil {
		return nil, err
	}
	for _, warning := range append(stack.Warnings, f.plan.UnguardedNote()) {
		if warning != "" {
			show(bench.Progress{Warning: warning})
		}
	}
	return stack, nil
}

// stackSpec adds what the flags ask for to the servers that are needed.
func (f *runFlags) stackSpec(need env.Spec) env.Spec {
	if f.env == envExternal {
		return need
	}
	if f.plan.Uses(workloads.Redis) || f.explicitTopology { // otherwise only ping uses it
		need.Replicas, need.Sentinels = max(need.Replicas, f.replicas), f.sentinels
	}
	need.Pin = placement.Current().Pin()
	return need
}
