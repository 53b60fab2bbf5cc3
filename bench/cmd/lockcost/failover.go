package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/safety/failover"
	"lockcost/env"
	"lockcost/plots/safetytext"
	"lockcost/results"
	"lockcost/results/safety"
	"lockcost/workloads"
)

type failoverFlags struct {
	output
	serverFlags
	clients          clientFlags
	plan             failover.Plan
	scenarios, paths string
}

func newFailover() *cobra.Command {
	f := &failoverFlags{plan: failover.DefaultPlan()}
	c := &cobra.Command{
		Use:   "failover",
		Short: "Inject faults and count each path's anomalies",
		Long: `Failover injects faults while two clients compete for every order. It measures the outage and counts
the orders that are charged twice, recorded twice in the ledger, or left unfinished. Each path runs
the scenarios that apply to its lock service; see "lockcost list scenarios". Failover causes these
anomalies on purpose, so they do not change the exit status.

Every trial starts fresh servers. Failover never connects to yours, even if LOCKCOST_REDIS is set.`,
		Example: `  lockcost failover --quick             # one trial of each scenario: under 5 minutes
  lockcost failover                     # ten trials each: about half an hour
  lockcost failover --scenario crash-unreplicated,partition:min-replicas --trials 20
  lockcost failover --out DIR --trials 3   # add trials to earlier results

  # only the table of what each fault can do, for the recommended path
  lockcost failover --paths order-intent --scenario core --untimed --quick

  # the outage after a crash, with your load and settings
  lockcost failover --scenario crash-steady --rate 200 --hold 40ms --replicas 2 --down-after 5s`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.flags(c)
	return c
}

func (f *failoverFlags) flags(c *cobra.Command) {
	p := &f.plan
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.StringVar(&f.scenarios, "scenario", "all", "`list` of scenarios; \"all\"; or \"core\", those needed for "+
			"the table of what each fault can do")
		pathsFlag(set, &f.paths, faultPaths)
		set.IntVar(&p.Trials, "trials", p.Trials, "number of trials per scenario and path")
		set.BoolVar(&p.Quick, "quick", false, "run one trial per scenario and path, unless --trials is set")
		set.BoolVar(&p.Untimed, "untimed", false, "run all trials in parallel at a low rate, and do not measure latencies")
		f.outFlag(set)
	})
	group(c, groupLoad, func(set *pflag.FlagSet) {
		rateFlag(set, &p.Rate)
		qualify(set, "rate", " of each path in timed scenarios, at most")
		attemptTimeoutFlag(set, &p.OpTimeout)
		set.IntVar(&p.Parallel, "parallel", p.Parallel,
			"maximum number of concurrent untimed trials (default 7 per CPU); fewer run if connections are short")
	})
	group(c, groupLock, func(set *pflag.FlagSet) {
		leaseFlags(set, &p.Hold, &p.TTL)
		qualify(set, "hold", "; by default it outlasts the failover (--down-after + 2.1s), and a shorter time applies "+
			"only to crash-steady")
		qualify(set, "ttl", ", except in scenarios that test expiry")
		waitFlags(set, nil, &p.WaitTimeout)
		qualify(set, "wait-timeout", "; WAITAOF gets at least 2s in scenarios without load")
		f.clients.flags(set)
	})
	group(c, groupStarted, func(set *pflag.FlagSet) {
		f.envFlag(set)
		f.topologyFlag(set, env.TopologySentinel, env.TopologyEndpoint, env.TopologyCluster)
		replicasFlag(set, &p.Replicas)
		f.sentinels = p.Sentinels
		f.nodesFlag(set)
		downAfterFlag(set, &p.DownAfter)
		qualify(set, "down-after", ", or the node timeout of a cluster, for which the default is 1s")
		rttFlag(set, results.ReplicaRTT, &p.ReplicaRTT)
		qualify(set, "replica-rtt", " in crash-steady")
		f.programFlags(set)
	})
	annotate(c.Flag("trials"), keyAdjust, "true")
	annotate(c.Flag("parallel"), keyAdjust, "true")
}

// check validates the flags and completes the plan.
func (f *failoverFlags) check(c *cobra.Command) (err error) {
	p := &f.plan
	if p.Paths, p.SkipUnsupported, err = f.clients.paths(f.paths); err != nil {
		return err
	}
	if err := f.clients.describe(c, p.Paths); err != nil {
		return err
	}
	if err := f.clients.selectTopology(c, &f.serverFlags); err != nil {
		return err
	}
	if err := f.serverFlags.check(); err != nil {
		return err
	}
	p.Topology, p.Sentinels = f.topology, f.sentinels
	if p.Topology == env.TopologyCluster && !c.Flags().Changed("down-after") {
		p.DownAfter = failover.DefaultNodeTimeout
	}
	if err := f.parseSelection(); err != nil {
		return err
	}
	if p.Quick && !c.Flags().Changed("trials") {
		p.Trials = 1
	}
	return errors.Join(p.Validate(), f.checkUnusedFlags(c))
}

// checkUnusedFlags rejects settings of servers and locks that no trial would use.
func (f *failoverFlags) checkUnusedFlags(c *cobra.Command) error {
	p := &f.plan
	redis := p.Uses(workloads.Redis)
	for _, flag := range []struct {
		name    string
		applies bool
		to      string
	}{
		{"down-after", redis, "paths on a replicated Redis"},
		{"replicas", redis, "paths on a replicated Redis"},
		{"nodes", redis, "paths on a replicated Redis"},
		{"replica-rtt", redis && p.HasSteadyCrash(), "crash-steady"},
		{
			"wait-timeout", slices.ContainsFunc(p.Paths, workloads.Path.WaitsForReplicas),
			"built-in paths that wait for replicas",
		},
	} {
		if c.Flags().Changed(flag.name) && !flag.applies {
			return fmt.Errorf("--%s has no effect: it applies only to %s", flag.name, flag.to)
		}
	}
	return nil
}

// parseSelection parses --scenario. With "--paths all", it also drops the paths to which none of the selected
// scenarios applies.
func (f *failoverFlags) parseSelection() error {
	p := &f.plan
	if p.SkipUnsupported && p.Topology == env.TopologyCluster {
		p.Paths = slices.DeleteFunc(p.Paths, func(path workloads.Path) bool { return path.Service() != workloads.Redis })
	}
	switch strings.ToLower(f.scenarios) {
	case "all":
		p.Scenarios = failover.For(p.Topology, p.Paths)
		return nil
	case "core":
		p.Scenarios = failover.Core(p.Topology, p.Paths)
		return nil
	}
	names := splitList(strings.ToLower(f.scenarios))
	for i, name := range names {
		found, err := failover.Find(name, p.Paths)
		if err != nil {
			return fmt.Errorf("--scenario: %w", err)
		}
		if slices.Contains(names[:i], name) {
			return fmt.Errorf("--scenario: %s is listed twice", name)
		}
		for _, s := range found { // a name includes its variants, which the list may name too
			if !slices.ContainsFunc(p.Scenarios, func(o failover.Scenario) bool { return o.Label() == s.Label() }) {
				p.Scenarios = append(p.Scenarios, s)
			}
		}
	}
	if p.SkipUnsupported {
		p.Paths = slices.DeleteFunc(p.Paths, func(path workloads.Path) bool {
			return !failover.AnyApplies(p.Scenarios, path)
		})
	}
	return nil
}

func (f *failoverFlags) run(c *cobra.Command, _ []string) error {
	m, err := begin(c, &f.output, safety.Failovers, f.check)
	if err != nil {
		return err
	}
	record, err := failover.Run(c.Context(), f.plan, f.backend(m.show), m.dir, m.previous, m.show)
	return m.end(record, err, summarizer[safety.Failover]{
		count: (*safety.Failover).Count,
		write: func(w io.Writer, r *safety.Failover) error { return safetytext.WriteFailover(w, r, false) },
		problems: func(r *safety.Failover) string {
			if r.Inconclusive() == 0 {
				return ""
			}
			return fmt.Sprintf("in %d of %d rows every trial was inconclusive: see the reasons above and failover.json",
				r.Inconclusive(), len(r.Scenarios))
		},
	})
}
