package main

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"lockcost/bench"
	"lockcost/bench/capacity"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/results/text"
)

// sweepFlags are the flags of `lockcost sweep`: those of run, and some more.
type sweepFlags struct {
	runFlags
	sweep capacity.Plan
	slos  []string
	vary  []string
}

func newSweep() *cobra.Command {
	f := &sweepFlags{sweep: capacity.DefaultPlan()}
	f.plan = &f.sweep.Plan
	c := &cobra.Command{
		Use:   "sweep",
		Short: "Find the highest rate that keeps an SLO, and what distance costs",
		Long: `Sweep finds the rate up to which each path meets each --slo, for the lock alone and
for the whole job. It brackets each limit with short probes, confirms both ends with
long runs, and reports the range and the bottleneck.

An SLO is a percentile (p50, p90, p99 or p99.9) and its limit, such as p99=5ms.
It applies to the acquire, unless it names job, effect or release: job:p99=20ms.

With --vary it compares the paths at each value of replica-rtt, ledger-rtt or
client-rtt.

Ctrl-C keeps what is known. The same --out continues the sweep.`,
		Example: `  # the highest rate of the four paths at a P99 of 5 ms: some ten minutes
  lockcost sweep

  # two SLOs, one of the whole job
  lockcost sweep --paths setnx,setnx-wait --slo p99=5ms --slo job:p99=20ms

  # what WAIT costs at the distances that replicas have
  lockcost sweep --paths setnx,setnx-wait --vary replica-rtt=0,250us,500us,1ms,2ms,5ms,10ms

  # while a replica is down
  lockcost sweep --replicas 2 --down replica-2

  # continue a sweep that was interrupted
  lockcost sweep --out results/20260131T120000Z

  # your own servers
  lockcost sweep --env external --redis 10.0.0.5:6379 --paths setnx,setnx-wait`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.flags(c)
	return c
}

func (f *sweepFlags) flags(c *cobra.Command) {
	set := c.Flags()
	set.SortFlags = false
	set.StringSliceVar(&f.slos, "slo", nil, "percentile and limit to search the highest rate for, such as p99=5ms; may be given several times (default p99=5ms, and none with --vary)")
	set.StringArrayVar(&f.vary, "vary", nil, "round trip and its values, such as replica-rtt=0,1ms,5ms or ledger-rtt=0,1ms; may be repeated")
	set.Float64Var(&f.sweep.From, "from", f.sweep.From, "rate of the search's first step, per second")
	set.Float64Var(&f.sweep.To, "to", f.sweep.To, "highest rate to try")
	set.Float64Var(&f.sweep.Min, "min", f.sweep.Min, "lowest rate to try, if no higher one keeps the SLO")
	set.DurationVar(&f.sweep.Step, "step", f.sweep.Step, "length of a run that confirms a rate; a probe takes a tenth")
	set.IntVar(&f.sweep.Repeat, "repeat", f.sweep.Repeat, "confirming runs at each end of a range")
	set.StringSliceVar(&f.sweep.Down, "down", nil, "servers to stop first, such as replica-1 or etcd-2")
	f.runFlags.flags(c)
	for name, text := range map[string]string{
		"rate":       "with --vary: arrivals per second",
		"duration":   "with --vary: measured time of each path in a round",
		"rounds":     "with --vary: rounds at each value; intervals need 6",
		"durability": "relaxed (no server waits for a disk) or strict (every server does); left out, each server's default",
		"out":        "folder of the sweep (default results/<UTC time>); a sweep that is there is continued",
	} {
		set.Lookup(name).Usage = text
	}
}

// check turns the flags into a plan, or says what is wrong with them.
func (f *sweepFlags) check(c *cobra.Command) error {
	if len(f.slos) == 0 && len(f.vary) == 0 {
		f.slos = []string{"p99=5ms"}
	}
	for _, text := range f.slos {
		slo, err := results.ParseSLO(text)
		if err != nil {
			return fmt.Errorf("--slo: %w", err)
		}
		f.sweep.SLOs = append(f.sweep.SLOs, slo)
	}
	for _, text := range f.vary {
		vary, err := capacity.ParseVariation(text)
		if err != nil {
			return err
		}
		if err := cmp.Or(
			bench.ErrorIf(f.env == envExternal, "--vary %s needs servers that lockcost starts: it cannot add distance between your own", vary.Hop),
			bench.ErrorIf(c.Flags().Changed(string(vary.Hop)), "--%s is given and varied: give only one of them", vary.Hop),
		); err != nil {
			return err
		}
		f.sweep.Vary = append(f.sweep.Vary, vary)
	}
	if err := f.runFlags.check(c); err != nil {
		return err
	}
	if f.env == envExternal && len(f.sweep.Down) > 0 {
		return errors.New("--down: lockcost does not end servers that it did not start")
	}
	for i, node := range f.sweep.Down {
		node = strings.TrimSpace(node)
		f.sweep.Down[i] = node
		if !f.hasNode(node) {
			return fmt.Errorf("--down %s: the stack will have no such node", node)
		}
	}
	return f.sweep.Check()
}

// hasNode tells whether the stack will have this node.
func (f *sweepFlags) hasNode(node string) bool {
	spec := f.stackSpec(f.sweep.Spec())
	counts := map[string]int{
		"replica": spec.Replicas, "sentinel": spec.Sentinels, "independent": spec.RedlockNodes,
		"primary": 1, "ledger": 1, // capacity.Plan refuses these, and says why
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
	stack, err := f.start(c.Context(), f.sweep.Spec(), m.show)
	if err == nil {
		record, err = capacity.Sweep(c.Context(), f.sweep, stack, m.dir, m.previous, m.show)
		err = errors.Join(err, stack.Close())
	}
	return m.end(record, err, summarizer[results.Capacity]{
		count:    (*results.Capacity).Count,
		write:    text.WriteSweep,
		problems: func(r *results.Capacity) string { return strings.Join(analysis.SweepProblems(r), "; ") },
	})
}
