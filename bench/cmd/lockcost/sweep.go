package main

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/cost/sweep"
	"lockcost/plots/text"
	"lockcost/results"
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
whole job. Short probes find a rate that meets the SLO and a higher one that does not, and longer
runs confirm both. Sweep reports this range and the bottleneck.

An SLO is any percentile and its limit, such as p99=5ms or p95=800us. It applies to the time to
acquire the lock. With the prefix "job:", as in job:p99=20ms, it applies to the whole job.`,
		Example: `  lockcost sweep                                  # four paths at p99=5ms: about 10 minutes
  lockcost sweep --slo p99=5ms --slo job:p99=20ms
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
		set.DurationVar(&p.ConfirmDuration, "duration", p.ConfirmDuration,
			"duration of a confirming run; a probe takes a third as long")
		set.IntVar(&p.ConfirmRounds, "rounds", p.ConfirmRounds, "number of confirming runs at each end of the range")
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
	return f.sweep.Check()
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
		count:     (*results.Capacity).Count,
		write:     text.WriteSweep,
		anomalies: func(r *results.Capacity) string { return text.Anomalies(r.Anomalies) },
		problems:  func(r *results.Capacity) string { return strings.Join(text.SweepProblems(r), "; ") },
	})
}
