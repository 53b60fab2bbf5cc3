package main

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/cost/sweep"
	"lockcost/results"
	"lockcost/results/latency"
	"lockcost/results/latency/analysis"
	"lockcost/results/stats"
	"lockcost/workloads"
)

func newSweep() *cobra.Command {
	f := newRunFlags()
	p := f.plan
	f.sweep, f.sloArgs = true, []string{sweep.DefaultSLO.String()}
	c := &cobra.Command{
		Use:   "sweep",
		Short: "Find the highest rate that meets an SLO, and what to provision",
		Long: `Sweep measures each path at your rates, and then at higher ones until it misses the SLO. It reports
what limits the path, and the CPU, connections and commits that it needs at your highest rate. On
servers that it starts, it also delays the replica until WAIT fails. On yours, it also measures
the whole job, and it stops at twice your highest rate unless --max-rate allows more.`,
		Example: `  lockcost sweep --rate 1000,2000 --instances 6 --pool 10 --hold 40ms --slo p99=10ms \
    --client-rtt 500us --replica-rtt 1.5ms
  lockcost sweep --rate 1000 --instances 2 --pool shared --client-rtt 1ms --replica-rtt 1ms
  lockcost sweep --config service.yaml --redis 10.0.0.5:6379   # your own Redis
  lockcost sweep --out results/20260131T120000Z                # resume an interrupted sweep`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.Var(&f.rates, "rate", "`list` of your rates in jobs per second, such as today's and next year's")
		set.Float64Var(&f.maxRate, "max-rate", 0, fmt.Sprintf("highest rate to try (default twice the highest --rate on "+
			"your servers, and %d on those that lockcost starts)", sweep.DefaultMaxRate))
		set.IntVar(&p.Rounds, "rounds", stats.MinRounds,
			"number of rounds at each rate; up to three times as many if the verdict is then open")
	})
	f.flags(c)
	group(c, groupLoad, func(set *pflag.FlagSet) {
		set.Var(roundDuration{&p.Duration, new(time.Duration)}, "duration",
			"time for which a path is measured in a round; longer if the SLO needs more samples")
	})
	c.Flag("slo").Usage = "`SLO` of the acquire, or of the job as in job:p99=20ms; " +
		"a miss at one of your rates gives status 4"
	for _, hop := range results.Hops {
		c.Flag(string(hop)).Usage = "`RTT` to inject between " + hopEnds[hop]
		annotate(c.Flag(string(hop)), keyGroup, groupCommon)
	}
	return c
}

// checkSweep rejects a sweep that could check none of its SLOs.
func (f *runFlags) checkSweep() error {
	p := f.plan
	hasLock := slices.ContainsFunc(p.Paths, func(path workloads.Path) bool { return !path.NeedsLedger() })
	switch {
	case len(p.SLOs) == 0:
		return errors.New("--slo: a sweep needs one, such as p99=5ms")
	case f.env == envExternal || hasLock && len(analysis.SLOsOf(latency.SeriesLock, p.SLOs)) > 0:
		return nil
	}
	return errors.New("the limit of a whole job would be that of this machine: name a lock and an SLO of its acquire, " +
		"such as --slo p99=5ms, or your own servers with --redis and --ledger")
}
