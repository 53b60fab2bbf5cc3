package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/failover"
	"lockcost/env"
	"lockcost/results"
	"lockcost/results/store"
	"lockcost/results/text"
	"lockcost/workloads"
)

type failoverFlags struct {
	output
	serverFlags
	clients          clientFlags
	plan             failover.Plan
	scenarios, paths string
	windows          bool
}

func newFailover() *cobra.Command {
	f := &failoverFlags{plan: failover.DefaultPlan()}
	c := &cobra.Command{
		Use:   "failover",
		Short: "Inject faults and count each path's anomalies",
		Long: `Failover injects the faults that lose locks and counts each path's anomalies, such as double grants
and duplicate charges. It also times each phase of the failover. Two clients compete for every
order, so a lost lock is detected. Each path gets the scenarios of its own lock service; see
"lockcost list scenarios".

Every trial starts fresh servers. Failover never connects to yours, even if LOCKCOST_REDIS is set.`,
		Example: `  lockcost failover --quick             # one trial of each scenario: under 5 minutes
  lockcost failover                     # ten trials each: about 35 minutes
  lockcost failover --scenario crash-unreplicated,partition:min-replicas --trials 20
  lockcost failover --topology cluster --quick
  lockcost failover --out DIR --trials 3   # add trials to earlier results

  # only the safety matrix, for every path
  lockcost failover --paths all --scenario core --untimed --quick

  # failover time as a function of Sentinel's down-after
  lockcost failover --scenario crash-steady --paths setnx --down-after 500ms,1s,2s,5s`,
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
		set.StringVar(&f.scenarios, "scenario", "all", "`list` of scenarios, all, or core for those of the safety matrix")
		set.StringVar(&f.paths, "paths", defaultPaths, "`list` of paths, or all")
		set.IntVar(&p.Trials, "trials", p.Trials, "number of trials per scenario and path")
		set.BoolVar(&p.Quick, "quick", false, "run one trial per scenario and path, unless --trials is set")
		set.BoolVar(&p.Untimed, "untimed", false, "run all trials in parallel at a low rate, without latencies")
		f.outFlag(set)
	})
	group(c, groupLoad, func(set *pflag.FlagSet) {
		set.Float64Var(&p.Rate, "rate", p.Rate, "acquires per second in timed scenarios, two per order")
		set.DurationVar(&p.OpTimeout, "op-timeout", p.OpTimeout, "timeout of one acquire")
		set.BoolVar(&f.windows, "replication-window", true, "also measure how long a granted lock is unreplicated")
		set.IntVar(&p.Parallel, "parallel", p.Parallel, "maximum number of concurrent untimed trials (default 7 per CPU)")
		set.Uint64Var(&p.Seed, "seed", p.Seed, "seed for the order of trials (default random)")
	})
	group(c, groupLock, func(set *pflag.FlagSet) {
		set.DurationSliceVar(&p.Holds, "hold", p.Holds,
			"`list` of lock hold times for crash-steady; 0 outlasts the failover (--down-after + 2.1s), "+
				"as the other scenarios always do")
		set.DurationVar(&p.TTL, "ttl", p.TTL, "lock TTL, except in scenarios that test expiry")
		set.DurationVar(&p.WaitTimeout, "wait-timeout", p.WaitTimeout,
			"WAIT timeout in whole milliseconds; WAITAOF gets at least 2s in scenarios without load")
		f.clients.flags(set)
	})
	group(c, groupStarted, func(set *pflag.FlagSet) {
		f.envFlag(set)
		f.topologyFlag(set)
		set.IntVar(&p.Sentinels, "sentinels", p.Sentinels, "number of Sentinels")
		set.DurationSliceVar(&p.DownAfter, "down-after", []time.Duration{500 * time.Millisecond},
			"`list` of Sentinel down-after times, or cluster node timeouts (default 1s on a cluster); "+
				"crash-steady runs with each, other scenarios with the first")
		set.DurationSliceVar(&p.ReplicaRTTs, "replica-rtt", []time.Duration{0},
			"`list` of RTTs to add between primary and replica, for crash-steady and the replication window")
		redisServerFlag(set, &f.processes)
		set.StringVar(&f.ledger, "ledger", "mysql", "ledger `engine`: mysql or postgres")
		f.imageFlags(set)
	})
	annotate(c.Flag("trials"), keyAdjust, "true")
	annotate(c.Flag("parallel"), keyAdjust, "true")
}

// check validates the flags and completes the plan.
func (f *failoverFlags) check(c *cobra.Command) error {
	p := &f.plan
	if !isLedgerEngine(f.ledger) {
		return errors.New("--ledger: must be mysql or postgres")
	}
	if err := f.serverFlags.check(c); err != nil {
		return err
	}
	p.Topology = f.topology
	if p.Topology == env.TopologyCluster && !c.Flags().Changed("down-after") {
		p.DownAfter = []time.Duration{failover.DefaultNodeTimeout}
	}
	if err := f.parseSelection(); err != nil {
		return err
	}
	p.Windows = f.windows && p.Uses(workloads.Redis) && p.Topology != env.TopologyCluster
	if p.Quick && !c.Flags().Changed("trials") {
		p.Trials = 1
	}
	p.Seed = seedOrRandom(p.Seed)
	return errors.Join(p.Validate(), f.checkUnusedFlags(c))
}

// checkUnusedFlags rejects flags that would have no effect.
func (f *failoverFlags) checkUnusedFlags(c *cobra.Command) error {
	p := &f.plan
	redis := p.Uses(workloads.Redis)
	timed, onlyTimed := p.Timed()
	for _, flag := range []struct {
		name    string
		applies bool
		to      string
	}{
		{"down-after", redis, "paths on a replicated Redis"},
		{"sentinels", redis, "paths on a replicated Redis"},
		{"replication-window", p.Windows || !f.windows, "paths on Redis with Sentinel"},
		{"replica-rtt", redis && (p.HasVariations() || p.Windows), "crash-steady and the replication window"},
		{"wait-timeout", slices.ContainsFunc(p.Paths, workloads.Path.Replicated), "paths that wait for replicas"},
		{"rate", timed || p.Windows || p.Rate < 30, "timed scenarios"},
		{"parallel", !onlyTimed, "untimed scenarios"},
		{"hold", p.UsesHold(), "scenarios without a fixed hold time"},
		{"ttl", p.UsesTTL(), "scenarios whose locks do not expire"},
	} {
		if c.Flags().Changed(flag.name) && !flag.applies {
			return fmt.Errorf("--%s has no effect: it applies only to %s", flag.name, flag.to)
		}
	}
	if len(p.DownAfter) > 1 && !p.HasVariations() {
		return errors.New("--down-after: multiple values require the scenario crash-steady")
	}
	return nil
}

// parseSelection parses --paths and --scenario.
func (f *failoverFlags) parseSelection() (err error) {
	p := &f.plan
	if p.Paths, p.SkipUnsupported, err = f.clients.paths(f.paths); err != nil {
		return err
	}
	if p.SkipUnsupported && p.Topology == env.TopologyCluster {
		p.Paths = slices.DeleteFunc(p.Paths, func(path workloads.Path) bool { return path.Service() != workloads.Redis })
	}
	switch f.scenarios {
	case "all":
		p.Scenarios = failover.For(p.Topology, p.Paths)
		return nil
	case "core":
		p.Scenarios = failover.Core(p.Topology, p.Paths)
		return nil
	}
	named := map[string]bool{}
	for name := range strings.SplitSeq(f.scenarios, ",") {
		found, err := failover.FindFor(name, p.Paths)
		if err != nil {
			return fmt.Errorf("--scenario: %w", err)
		}
		for _, s := range found {
			if named[s.Label()] {
				return fmt.Errorf("--scenario: %s is listed twice", s.Label())
			}
			named[s.Label()] = true
		}
		p.Scenarios = append(p.Scenarios, found...)
	}
	if p.SkipUnsupported {
		p.Paths = slices.DeleteFunc(p.Paths, func(path workloads.Path) bool {
			return !failover.AnyApplies(p.Scenarios, path)
		})
	}
	return nil
}

func (f *failoverFlags) run(c *cobra.Command, _ []string) error {
	m, err := begin(c, &f.output, store.Failovers, f.check)
	if err != nil {
		return err
	}
	record, err := failover.Run(c.Context(), f.plan, f.provider(m.show), m.dir, m.previous, m.show)
	return m.end(record, err, summarizer[results.Failover]{
		count: func(r *results.Failover) int { return r.Count() + len(r.Windows) },
		write: func(w io.Writer, r *results.Failover) error { return text.WriteFailover(w, r, false) },
		problems: func(r *results.Failover) string {
			if r.Inconclusive() == 0 {
				return ""
			}
			return fmt.Sprintf("in %d of %d rows every trial was inconclusive: see the table and failover.json",
				r.Inconclusive(), len(r.Scenarios))
		},
	})
}
