package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/cost/sweep"
	"lockcost/env"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
)

// sweepFlags are the flags of `lockcost sweep`: those of run, and some more.
type sweepFlags struct {
	runFlags
	sweep sweep.Plan
}

func newSweep() *cobra.Command {
	f := &sweepFlags{sweep: sweep.DefaultPlan()}
	f.plan = &f.sweep.Plan
	c := &cobra.Command{
		Use:   "sweep",
		Short: "Find the highest rate that meets an SLO",
		Long: `Sweep finds the highest rate at which each path meets each --slo, for the lock alone and for the
whole job. It brackets the limit with short probes, confirms both ends with long runs, and reports
the range and the bottleneck.

An SLO is a percentile (p50, p90, p99 or p99.9) and its limit, such as p99=5ms. It applies to the
acquire, unless it names the job: job:p99=20ms.`,
		Example: `  lockcost sweep                                  # four paths at p99=5ms: about 10 minutes
  lockcost sweep --slo p99=5ms --slo job:p99=20ms
  lockcost sweep --replicas 2 --down replica-2    # while a replica is down
  lockcost sweep --redis 10.0.0.5:6379            # your own Redis
  lockcost sweep --out results/20260131T120000Z   # resume an interrupted sweep`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.flags(c)
	return c
}

func (f *sweepFlags) flags(c *cobra.Command) {
	f.runFlags.flags(c)
	p := &f.sweep
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.Float64Var(&p.StartRate, "start-rate", p.StartRate, "first rate to try, per second")
		set.Float64Var(&p.MaxRate, "max-rate", p.MaxRate, "highest rate to try")
		set.Float64Var(&p.MinRate, "min-rate", p.MinRate, "lowest rate to try")
		set.DurationVar(&p.Step, "step", p.Step, "length of a confirming run; a probe takes a tenth")
		set.IntVar(&p.Repeat, "repeat", p.Repeat, "number of confirming runs at each end of the range")
	})
	group(c, groupStarted, func(set *pflag.FlagSet) {
		set.StringSliceVar(&p.Down, "down", nil, "`list` of servers to stop first, such as replica-1 or etcd-2")
	})
	c.Flag("slo").Usage = "latency `SLO` to meet; repeatable (default p99=5ms)"
}

// check validates the flags and completes the plan.
func (f *sweepFlags) check(c *cobra.Command) error {
	if len(f.sloArgs) == 0 {
		f.sloArgs = []string{"p99=5ms"}
	}
	if err := f.runFlags.check(c); err != nil {
		return err
	}
	for i, node := range f.sweep.Down {
		node = strings.TrimSpace(node)
		f.sweep.Down[i] = node
		if !f.hasNode(node) {
			return fmt.Errorf("--down %s: no such node", node)
		}
	}
	f.sweep.SLOs = f.slos
	return f.sweep.Check()
}

// hasNode reports whether the stack will contain the named node.
func (f *sweepFlags) hasNode(node string) bool {
	spec := f.stackSpec(f.sweep.Spec())
	counts := map[string]int{
		"replica": spec.Replicas, "sentinel": spec.Sentinels, "redlock": spec.RedlockNodes,
		"primary": 1, "ledger": 1, // sweep.Plan rejects these with a better message
	}
	if spec.Topology == env.TopologyCluster {
		counts["replica"] *= env.ClusterShards
	}
	for service, n := range spec.Services {
		counts[service.Name] = n
	}
	role, number, numbered := strings.Cut(node, "-")
	n, err := strconv.Atoi(number)
	return counts[role] > 0 && (!numbered || err == nil && n >= 1 && n <= counts[role])
}

func (f *sweepFlags) run(c *cobra.Command, _ []string) error {
	m, err := begin(c, &f.output, store.Sweeps, f.check)
	if err != nil {
		return err
	}
	var record *results.Capacity
	stack, err := f.start(c, f.sweep.Spec(), m.show)
	if err == nil {
		record, err = sweep.Sweep(c.Context(), f.sweep, stack, m.dir, m.previous, m.show)
		err = errors.Join(err, stack.Close())
	}
	return m.end(record, err, summarizer[results.Capacity]{
		resumable: func(r *results.Capacity) bool { return r.Interrupted },
		count:     (*results.Capacity).Count,
		write:     text.WriteSweep,
		anomalies: func(r *results.Capacity) string { return text.Anomalies(r.Anomalies) },
		problems:  func(r *results.Capacity) string { return strings.Join(analysis.SweepProblems(r), "; ") },
	})
}
