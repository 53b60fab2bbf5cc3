package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockcost/bench/failover"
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

// quickTrials is the value of --trials with --quick.
const quickTrials = 1

func newFailover() *cobra.Command {
	f := &failoverFlags{plan: failover.DefaultPlan()}
	c := &cobra.Command{
		Use:   "failover",
		Short: "Make failovers that lose locks, and count what each path lets through",
		Long: `Failover makes the faults that lose locks, on real servers that it starts, and
counts what each path lets through: locks granted twice, orders charged twice and
more. It also measures how long each step of a failover takes. Two clients want
every order, so that a lost lock shows. Every trial has fresh servers.

Each path gets the scenarios of its own lock service: by default the replicated
Redis.

` + scenariosHelp(),
		Example: `  # every scenario for the four paths, ten trials each: about 35 minutes
  lockcost failover

  # a quick look: under five minutes
  lockcost failover --quick

  # one scenario, or one of its variants
  lockcost failover --scenario crash-unreplicated,partition:min-replicas --trials 20

  # how long a failover takes, and how much of that Sentinel waits
  lockcost failover --scenario crash-steady --paths setnx --down-after 500ms,1s,2s,5s

  # every path, each with the faults of its own lock service
  lockcost failover --paths all --scenario core --untimed --quick

  # one crash at your own numbers: 200 orders per second, locks held for 50 ms
  lockcost failover --scenario crash-steady --rate 400 --hold 50ms

  # who is told, and when, that a lock is lost
  lockcost failover --scenario holder-cut-off \
      --paths setnx,watchdog,watchdog:notify=yes,redlock,etcd,zookeeper

  # what a crash loses, and the replication window, at several distances
  lockcost failover --scenario crash-steady --replica-rtt 0,1ms,10ms`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.flags(c)
	return c
}

// scenariosHelp lists the scenarios and their variants.
func scenariosHelp() string {
	text := "Scenarios, variants as name:variant (* core):\n"
	for _, s := range failover.Catalog() {
		label := s.Label()
		if s.Core {
			label += " *"
		}
		text += fmt.Sprintf("  %-37s %s%s\n", label, s.Summary, servicesHelp(s))
	}
	return strings.TrimRight(text, "\n")
}

// servicesHelp says which lock services a scenario is for. It returns nothing
// if that is the replicated Redis only.
func servicesHelp(s failover.Scenario) string {
	var names []string
	for _, service := range s.For {
		if service != nil {
			names = append(names, service.Name)
		}
	}
	if len(names) == 0 {
		return ""
	}
	return " (" + strings.Join(names, ", ") + ")"
}

func (f *failoverFlags) flags(c *cobra.Command) {
	p, set := &f.plan, c.Flags()
	set.SortFlags = false
	set.StringVar(&f.scenarios, "scenario", "all", "scenarios to run; all; or core: those that decide the safety matrix")
	set.StringVar(&f.paths, "paths", "setnx,setnx-wait,fencing,idempotent", "paths to try, with options as in lockcost run; or all: every path that the servers can run")
	set.IntVar(&p.Trials, "trials", p.Trials, "trials of each scenario and path")
	set.BoolVar(&p.Quick, "quick", false, fmt.Sprintf("%d trial of each, unless --trials says more", quickTrials))
	set.Float64Var(&p.Rate, "rate", p.Rate, "acquisitions per second, two for each order; about 30 in untimed scenarios")
	set.DurationSliceVar(&p.DownAfter, "down-after", []time.Duration{500 * time.Millisecond}, "`times` after which Sentinel takes a silent server for down (down-after-milliseconds); crash-steady runs at each, the others at the first")
	set.DurationSliceVar(&p.ReplicaRTTs, "replica-rtt", []time.Duration{0}, "round `trips` to add between primary and replica; crash-steady and the replication window are measured at each")
	set.DurationSliceVar(&p.Holds, "hold", p.Holds,
		"lock hold `times`; crash-steady runs with each, other scenarios never with less than 0 gives (0: down-after + 2.1s)")
	set.BoolVar(&p.Untimed, "untimed", false, "run all trials in parallel at a low rate: faster, but without latencies")
	set.DurationVar(&p.TTL, "ttl", p.TTL, "lock TTL, unless the scenario lets them expire")
	set.DurationVar(&p.OpTimeout, "op-timeout", p.OpTimeout, "time after which an attempt to get a lock is given up")
	set.DurationVar(&p.WaitTimeout, "wait-timeout", p.WaitTimeout, "of WAIT; whole milliseconds, at least 1ms (a lone WAITAOF gets at least 2s)")
	set.IntVar(&p.Sentinels, "sentinels", p.Sentinels, "Sentinels of each trial")
	set.BoolVar(&f.windows, "windows", true, "measure the replication window too")
	set.IntVar(&p.Parallel, "side-by-side", p.Parallel, "trials at once, if nothing is timed (0: 7 for each CPU); those of slower lock services count for several")
	set.Uint64Var(&p.Seed, "seed", p.Seed, "of the random order (0: a new one, which is recorded)")
	f.clients.flags(set)
	f.envFlag(set, "where the servers come from: process or container")
	f.programFlag(set)
	f.imageFlags(set)
	set.StringVar(&f.out, "out", "", "folder of the trials (default results/<UTC time>)")
}

// check turns the flags into a plan, or says what is wrong with them.
func (f *failoverFlags) check(c *cobra.Command) error {
	p := &f.plan
	if err := f.serverFlags.check(c, envProcess, envContainer); err != nil {
		return err
	}
	if err := f.parseSelection(); err != nil {
		return err
	}
	p.Windows = f.windows && p.Uses(workloads.Redis)
	if p.Quick && !c.Flags().Changed("trials") {
		p.Trials = quickTrials
	}
	if p.Seed == 0 {
		p.Seed = uint64(time.Now().UnixNano())
	}
	return errors.Join(p.Validate(), f.checkUnusedFlags(c))
}

// checkUnusedFlags refuses flags that would have no effect.
func (f *failoverFlags) checkUnusedFlags(c *cobra.Command) error {
	p := &f.plan
	redis := p.Uses(workloads.Redis)
	timed, onlyTimed := p.Timed()
	for _, flag := range []struct {
		name    string
		applies bool
		to      string
	}{
		{"down-after", redis, "a path with a replicated Redis"},
		{"sentinels", redis, "a path with a replicated Redis"},
		{"windows", redis || !f.windows, "a path with a replicated Redis"},
		{"replica-rtt", redis && (p.HasVariations() || p.Windows), "crash-steady and the replication window"},
		{"wait-timeout", slices.ContainsFunc(p.Paths, workloads.Path.Replicated), "a path that waits for replicas"},
		{"rate", timed || p.Windows || p.Rate < 30, "scenarios that are timed"},
		{"side-by-side", !onlyTimed, "scenarios that are not timed"},
		{"hold", p.UsesHold(), "scenarios whose locks are held for no time of their own"},
		{"ttl", p.UsesTTL(), "scenarios whose locks do not run out"},
	} {
		if c.Flags().Changed(flag.name) && !flag.applies {
			return fmt.Errorf("--%s: it is for %s, and there is none among the scenarios and paths", flag.name, flag.to)
		}
	}
	if len(p.DownAfter) > 1 && !p.HasVariations() {
		return errors.New("--down-after: only crash-steady is run at several, and it is not among the scenarios")
	}
	return nil
}

// parseSelection reads the paths, and the scenarios that are made for them.
func (f *failoverFlags) parseSelection() (err error) {
	p := &f.plan
	if p.Paths, p.SkipUnsupported, err = f.clients.paths(f.paths); err != nil {
		return err
	}
	named := map[string]bool{}
	for _, path := range p.Paths {
		if named[path.Label()] {
			return fmt.Errorf("--paths: %s is named twice", path.Label())
		}
		named[path.Label()] = true
	}
	switch f.scenarios {
	case "all":
		p.Scenarios = failover.For(p.Paths)
		return nil
	case "core":
		p.Scenarios = failover.Core(p.Paths)
		return nil
	}
	for name := range strings.SplitSeq(f.scenarios, ",") {
		found, err := failover.FindFor(name, p.Paths)
		if err != nil {
			return fmt.Errorf("--scenario: %w", err)
		}
		for _, s := range found {
			if named[s.Label()] {
				return fmt.Errorf("--scenario: %s is named twice", s.Label())
			}
			named[s.Label()] = true
		}
		p.Scenarios = append(p.Scenarios, found...)
	}
	if p.SkipUnsupported {
		p.Paths = slices.DeleteFunc(p.Paths, func(path workloads.Path) bool { return !failover.AnyApplies(p.Scenarios, path) })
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
			return fmt.Sprintf("in %d of %d rows every trial was void and shows nothing: the reasons are in the table and in failover.json", r.Inconclusive(), len(r.Scenarios))
		},
	})
}
