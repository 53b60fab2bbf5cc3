package main

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/safety/drill"
	"lockcost/env"
	"lockcost/env/external"
	"lockcost/plots"
	"lockcost/plots/safetytext"
	"lockcost/results/safety"
	"lockcost/results/units"
	"lockcost/workloads"
)

type drillFlags struct {
	output
	external externalFlags
	clients  clientFlags
	backend  external.Backend
	plan     drill.Plan
	paths    string
}

func newDrill() *cobra.Command {
	f := &drillFlags{plan: drill.DefaultPlan()}
	c := &cobra.Command{
		Use:   "drill",
		Short: "Check whether your own Redis loses locks in a failover",
		Long: `Drill runs clients that compete for locks on your Redis while it fails over, and counts the locks
that are lost. It measures a baseline, runs the --trigger command once, and ends when Redis is
healthy again. All paths go through the same failover. lockcost itself does not cause the failover;
it only writes and deletes its own keys.

Exit status: 0 no lock was lost; 4 a lock or a charge was lost or duplicated; 3 inconclusive, for
example because no failover was observed; 1 the baseline or the trigger failed.`,
		Example: `  lockcost drill --redis rediss://staging:6379 \
    --trigger 'aws elasticache test-failover --replication-group-id staging --node-group-id 0001'

  lockcost drill --redis staging:6379 --paths redisson    # cause the failover yourself

  # try it on this machine
  lockcost env --replicas 2 -- lockcost drill \
    --trigger 'redis-cli -e -u redis://${LOCKCOST_SENTINEL%%,*} sentinel failover mymaster'`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	p := &f.plan
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.StringVar(&p.Trigger, "trigger", "", "shell `command` that causes the failover; not saved with the results")
		markSecret(set.Lookup("trigger"))
		flagvalue.Command.Mark(set, "trigger")
		pathsFlag(set, &f.paths, faultPaths)
		set.DurationVar(&p.Timeout, "timeout", p.Timeout, "maximum time from the trigger to the end")
		f.outFlag(set)
	})
	f.external.flags(c)
	c.Flag("out").Usage = "results `directory` to create (default results/<UTC time>)"
	qualify(c.Flags(), "ledger", "; needed to test the guards")
	c.Flag("redlock").Hidden = true
	for _, service := range workloads.Services() {
		c.Flag(service.Name).Hidden = true
	}
	group(c, groupLoad, func(set *pflag.FlagSet) {
		rateFlag(set, &p.Rate)
		qualify(set, "rate", " of each path")
		set.DurationVar(&p.Settle, "settle", p.Settle, "how long Redis must be healthy after the failover before the "+
			"drill ends")
		attemptTimeoutFlag(set, &p.OpTimeout)
	})
	group(c, groupLock, func(set *pflag.FlagSet) {
		leaseFlags(set, &p.Hold, &p.TTL)
		qualify(set, "hold", "; an outage extends it")
		qualify(set, "ttl", "; must outlast the outage")
		waitFlags(set, &p.WaitReplicas, &p.WaitTimeout)
		f.clients.flags(set)
	})
	return c
}

// check validates the flags and completes the plan.
func (f *drillFlags) check(c *cobra.Command) (err error) {
	p := &f.plan
	if f.backend, err = f.external.backend(true); err != nil {
		return err
	}
	p.Ledger = f.backend.Ledger != ""
	var all bool
	if p.Paths, all, err = f.clients.paths(f.paths); err != nil {
		return err
	}
	if err := f.clients.describe(c, p.Paths); err != nil {
		return err
	}
	if file := f.clients.file; file.Topology == env.TopologyEndpoint && len(f.backend.Sentinels) > 0 {
		return f.clients.wrap(fmt.Errorf("with its %s the library does not ask the Sentinels, and would never find the "+
			"new primary: give the address that follows the primary in --redis, without --sentinel", file.Setting))
	}
	if all {
		p.Paths = slices.DeleteFunc(p.Paths, func(path workloads.Path) bool { return p.CheckPath(path) != nil })
	}
	p.SkipUnsupported = all || !c.Flags().Changed("paths")
	if !c.Flags().Changed("settle") { // shorten the default, so that it fits a short --timeout
		p.Settle = max(p.Hold, min(p.Settle, p.Timeout/2))
	}
	p.Baseline = max(2*p.Hold, min(p.Baseline, p.Settle))
	if c.Flags().Changed("trigger") && strings.TrimSpace(p.Trigger) == "" {
		return errors.New("--trigger is empty: omit it to cause the failover yourself")
	}
	return p.Validate()
}

func (f *drillFlags) run(c *cobra.Command, _ []string) error {
	m, err := begin(c, &f.output, safety.Drills.Reserving("timeline.png", "timeline.svg"), f.check)
	if err != nil {
		return err
	}
	m.bar = nil // the length of a drill is unknown
	m.next = ""
	f.external.announce(c, f.quiet)
	record, err := f.drill(c, m)
	if record != nil {
		figures, drawErr := plots.Draw(record, f.out)
		err = errors.Join(err, drawErr)
		if len(figures) > 0 {
			m.next = "Timeline: " + figures[0].Files[0]
		}
	}
	return m.end(record, err, summarizer[safety.Drill]{
		count:    func(r *safety.Drill) int { return len(r.Paths) },
		write:    safetytext.WriteDrill,
		problems: func(r *safety.Drill) string { return strings.Join(r.Inconclusive, "; ") },
		anomalies: func(r *safety.Drill) string {
			if r.Unsafe() {
				return "the drill found anomalies"
			}
			return ""
		},
	})
}

func (f *drillFlags) drill(c *cobra.Command, m *measurement[safety.Drill]) (*safety.Drill, error) {
	stack, err := f.backend.Start(c.Context(), env.Spec{})
	if err != nil {
		return nil, err
	}
	if err := f.clients.checkServers(stack.Redis); err != nil {
		return nil, errors.Join(err, stack.Close())
	}
	if p := f.plan; !f.quiet {
		fmt.Fprintf(c.ErrOrStderr(), "Your servers will get %s jobs a second until the failover is over, for at most %v.\n",
			units.Rate(p.Rate*float64(len(p.Paths))), p.Baseline+p.Timeout)
	}
	ready := func() { // printed even with --quiet, because the user is waiting for it
		fmt.Fprintf(c.ErrOrStderr(), "Ready: cause the failover now. The drill ends in %v at the latest.\n", f.plan.Timeout)
	}
	record, err := drill.Run(c.Context(), f.plan, stack, m.dir, drill.Output{Progress: m.show, Ready: ready})
	return record, errors.Join(err, stack.Close())
}
