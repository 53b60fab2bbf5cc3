package main

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/bench/internal/flagvalue"
	"lockcost/bench/internal/serverflags"
	"lockcost/bench/review"
	"lockcost/env"
	"lockcost/plots/latencytext"
	"lockcost/plots/page"
	"lockcost/plots/text"
	"lockcost/results"
	"lockcost/results/assessment"
	"lockcost/results/latency"
	"lockcost/results/latency/runstore"
	"lockcost/results/safety"
	"lockcost/workloads"
)

// libraryWait is the default --acquire-timeout for a lock library. It is not 0, because applications normally
// use the library's blocking call.
const libraryWait = 5 * time.Second

type reviewFlags struct {
	output
	serverFlags
	clients             clientFlags
	plan                review.Plan
	lock, guard, effect string
	providerKey         string
	sloArgs             []string
	drillDir, sweepDir  string
}

func newReview(defaults review.Plan) *cobra.Command {
	f := &reviewFlags{plan: defaults}
	c := &cobra.Command{
		Use:   "review",
		Short: "Answer a capacity review for your service, on one page",
		Long: `Review writes a page about the service that its flags describe: which remedies can it afford, what
must it provision, what breaks first, and can it lose a lock? It starts its own servers, takes about
8 minutes (12 with a lock library), and writes review.html, .md and .json. It tests a model of the
service. To test the service itself, use lockcost check.`,
		Example: `  lockcost review --rate 1000,3000 --instances 6 --pool 10 --replica-rtt 1.5ms --slo p99=10ms
  lockcost review --lock redisson --client-config redisson.yaml --rate 1000 --hold 40ms
  lockcost review --config service.yaml       # the same flags as YAML, such as "duplicates: 2%"`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.flags(c)
	return c
}

func (f *reviewFlags) flags(c *cobra.Command) {
	p := &f.plan
	duration := func(set *pflag.FlagSet, ns *int64, name, usage string) {
		set.DurationVar((*time.Duration)(ns), name, time.Duration(*ns), usage)
	}
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.StringVar(&f.lock, "lock", "setnx", "`lock` of the service, such as redisson")
		set.StringVar(&f.guard, "guard", "none", "`guard` against a second charge in its database")
		set.StringVar(&f.effect, "effect", "payment", "`kind` of job: payment, or database if it calls no provider")
		oneOf(set, "effect", "payment", "database")
		set.Var((*rateList)(&p.Rates), "rate", "`list` of orders per second: today's, and then any that you plan for")
		set.StringSliceVar(&f.sloArgs, "slo", []string{p.SLOs[0].String()}, "`SLO` of the time to acquire the lock")
		serverflags.RefuseEmpty(set.Lookup("slo"))
		flagvalue.SLO.Mark(set, "slo")
		poolFlags(set, &p.Instances, &p.Pool)
		leaseFlags(set, (*time.Duration)(&p.HoldNS), (*time.Duration)(&p.TTLNS))
		set.Var((*percentage)(&p.SlowRatio), "slow-payments", "share of payments that take --slow-hold")
		duration(set, &p.SlowHoldNS, "slow-hold", "time that a slow payment takes")
		set.Var((*percentage)(&p.DuplicateRatio), "duplicates", "share of orders that are requested twice")
		duration(set, &p.DuplicateGapNS, "duplicate-gap", "time between these two requests")
		set.IntVar(&p.Retries, "retries", p.Retries, "retries of an unfinished order, even if it is still running")
		duration(set, &p.RetryDelayNS, "retry-delay", "time between retries")
		replicasFlag(set, &p.Replicas)
		waitFlags(set, &p.WaitReplicas, nil)
		rttFlag(set, results.ReplicaRTT, (*time.Duration)(&p.ReplicaRTTNS))
		rttFlag(set, results.LedgerRTT, (*time.Duration)(&p.LedgerRTTNS))
		f.outFlag(set)
	})
	group(c, "How often things go wrong (set at least one to get yearly totals)", func(set *pflag.FlagSet) {
		set.Float64Var(&p.KillsPerYear, "kills-per-year", 0, "how often all instances are killed; one of ten counts as 0.1")
		set.Float64Var(&p.ResetsPerYear, "resets-per-year", 0, "how often all connections to the provider are lost")
		set.Float64Var(&p.PlannedFailoversPerYear, "planned-failovers-per-year", 0, "planned failovers of Redis")
		set.Float64Var(&p.CrashesPerYear, "crashes-per-year", 0, "crashes of the Redis primary")
		duration(set, &p.ReplicationLagNS, "replication-lag", "how far the replica is behind in such a crash")
		set.Float64Var(&p.LedgerFailoversPerYear, "ledger-failovers-per-year", 0, "failovers of the database")
		duration(set, &p.LedgerLagNS, "ledger-lag", "how far the database's replica is behind in such a failover")
		set.Float64Var(&p.LostRepliesPerMillion, "lost-replies-per-million", 0,
			"payments whose reply is lost despite the retries of the provider's library")
	})
	group(c, groupLock, func(set *pflag.FlagSet) {
		set.StringVar(&f.providerKey, "provider-key", "no",
			"`whether` the service sends the provider an idempotency key: yes, no, intent or order-intent if its job or "+
				"its order also stores a payment intent, or unsupported if the provider takes none")
		oneOf(set, "provider-key", "yes", "no", "intent", "order-intent", "unsupported")
		set.BoolVar(&p.InProcessRetries, "in-process-retries", false,
			"an instance retries by itself after a failure, as with Spring Retry; otherwise a queue or a caller does")
		acquireTimeoutFlag(set, (*time.Duration)(&p.AcquireTimeoutNS))
		qualify(set, "acquire-timeout", fmt.Sprintf(" (default %v with a lock library, else one attempt)", libraryWait))
		rttFlag(set, results.ClientRTT, (*time.Duration)(&p.ClientRTTNS))
		f.clients.flags(set)
	})
	group(c, groupLoad, func(set *pflag.FlagSet) {
		hotKeyFlags(set, &p.Keys, &p.HotShare)
		set.IntVar(&p.Trials, "trials", p.Trials, "number of planned failovers to time")
		evidenceFlags(set, &f.drillDir, &f.sweepDir)
	})
	group(c, groupStarted, func(set *pflag.FlagSet) {
		f.envFlag(set)
		f.topologyFlag(set, env.TopologySentinel, env.TopologyEndpoint)
		annotate(set.Lookup("topology"), keyAdvice, "a review cannot model a Cluster, so enter sentinel, which fails over "+
			"much as one shard does, and run lockcost failover --topology cluster")
		downAfterFlag(set, (*time.Duration)(&p.DownAfterNS))
		nagleFlag(set, &p.ReplicaNagle)
		duration(set, &p.LedgerReplicaRTTNS, "ledger-replica-rtt",
			"also measure what a synchronous replica of the database costs at this `RTT`")
		f.programFlags(set)
	})
	replica := c.Flag(string(results.ReplicaRTT))
	replica.Value = oneReplicaRTT{replica.Value}
	annotate(c.Flag("drill"), keyAdjust, "true")
	annotate(c.Flag("sweep"), keyAdjust, "true")
}

// evidenceFlags defines the flags that add results from the user's own servers to a review.
func evidenceFlags(set *pflag.FlagSet, drill, sweep *string) {
	set.StringVar(drill, "drill", "", "`directory` of a lockcost drill to show on the page of the review")
	set.StringVar(sweep, "sweep", "", "`directory` of a lockcost sweep to show in place of the review's own")
	flagvalue.Path.Mark(set, "drill", "sweep")
}

// loadSweep returns the finished sweep of --sweep, or nil if dir is "".
func loadSweep(dir string) (*latency.Record, error) {
	if dir == "" {
		return nil, nil
	}
	switch sweep, err := runstore.Runs.Load(dir); {
	case err != nil:
		return nil, fmt.Errorf("--sweep: %w", err)
	case sweep.Plan.Sweep == nil:
		return nil, fmt.Errorf("--sweep: %s holds a run at one rate, and not a sweep", dir)
	case sweep.Interrupted:
		return nil, fmt.Errorf("--sweep: %s is unfinished; resume it with: lockcost sweep --out %s",
			dir, shellescape.Quote(dir))
	default:
		return sweep, nil
	}
}

// loadDrill returns the drill of --drill without its timelines, or nil if dir is "".
func loadDrill(dir string) (*safety.Drill, error) {
	if dir == "" {
		return nil, nil
	}
	drill, err := safety.Drills.Load(dir)
	if err != nil {
		return nil, fmt.Errorf("--drill: %w", err)
	}
	for i := range drill.Paths {
		drill.Paths[i].Timeline = nil
	}
	return drill, nil
}

// check validates the flags and completes the plan.
func (f *reviewFlags) check(c *cobra.Command) (err error) {
	p := &f.plan
	p.DatabaseOnly, p.NoProviderKeys = f.effect == "database", f.providerKey == "unsupported"
	if p.DatabaseOnly && f.providerKey != "no" {
		return errors.New("--effect database has no provider, so it takes no --provider-key")
	}
	if p.Paths, err = f.paths(); err != nil {
		return err
	}
	p.Path, p.Seed, p.OneState = p.Paths[0].Label(), randomSeed(), c.Flags().Changed("replica-nagle")
	c.Flags().VisitAll(func(flag *pflag.Flag) {
		if !flag.Changed {
			p.Defaults = append(p.Defaults, flag.Name)
		}
	})
	if err := f.clients.describe(c, p.Paths); err != nil {
		return err
	}
	if err := f.clients.selectTopology(c, &f.serverFlags); err != nil {
		return err
	}
	p.Endpoint, p.ClientConfigNotes = f.topology == env.TopologyEndpoint, f.clients.file.Notes
	if f.clients.config != "" {
		p.ClientConfig = filepath.Base(f.clients.config)
	}
	if p.Paths[0].Client() != nil && !c.Flags().Changed("acquire-timeout") {
		p.AcquireTimeoutNS = int64(libraryWait)
	}
	if p.SLOs, err = parseSLOs(f.sloArgs); err != nil {
		return err
	}
	if p.Sweep, err = loadSweep(f.sweepDir); err != nil {
		return err
	}
	p.RatePerS = p.Rates[0]
	p.Drill, err = loadDrill(f.drillDir)
	if err := cmp.Or(err, checkInstances(c), f.serverFlags.check()); err != nil {
		return err
	}
	return withPathsAs("--lock", p.Validate())
}

// withPathsAs returns the error of a plan with the flag of a review in place of --paths.
func withPathsAs(flag string, err error) error {
	if err == nil {
		return nil
	}
	return errors.New(strings.ReplaceAll(err.Error(), "--paths", flag))
}

// paths parses --lock and --guard, and returns the paths of review.Designs.
func (f *reviewFlags) paths() ([]workloads.Path, error) {
	parse := func(flag string, labels ...string) ([]workloads.Path, error) {
		paths, _, err := f.clients.paths(strings.Join(labels, ","))
		switch {
		case err != nil:
			return nil, withPathsAs(flag, err)
		case len(paths) != len(labels):
			return nil, fmt.Errorf("--lock %s: name one lock; with --client, that client", f.lock)
		}
		return paths, nil
	}
	if strings.ContainsAny(strings.TrimSuffix(f.guard, ":token=ledger"), ":,") {
		return nil, fmt.Errorf("--guard %s: name one guard; its only option is as in token:token=ledger", f.guard)
	}
	locks, err := parse("--lock", f.lock)
	if err != nil {
		return nil, err
	}
	if err := review.CheckLock(locks[0]); err != nil {
		return nil, fmt.Errorf("--lock %w", err)
	}
	// The trials have pools, but must send WAIT as the service does.
	roundTrips := locks[0].AcquireRoundTrips(workloads.Settings{Pool: f.plan.Pool})
	lock := locks[0].WithRoundTrips(workloads.Settings{}, roundTrips).Label()
	return parse("--guard", review.Designs(lock, strings.ToLower(f.guard), f.providerKey, f.plan.Application)...)
}

// assumptions lists the defaults on which the answers of a review depend, so that the user can correct them before it
// has taken minutes. It returns "" if there are none.
func assumptions(c *cobra.Command) string {
	var defaults []string
	for _, name := range []string{
		"lock", "guard", "provider-key", "ttl", "acquire-timeout", "rate", "slo", "hold", "slow-payments", "slow-hold",
		"duplicates", "duplicate-gap", "retries", "retry-delay", "replicas", "client-rtt", "replica-rtt", "ledger-rtt",
		"replication-lag", "down-after",
	} {
		if flag := c.Flag(name); !flag.Changed {
			defaults = append(defaults, "--"+name+"="+strings.Trim(flag.Value.String(), "[]"))
		}
	}
	if !c.Flag("instances").Changed { // the flag's 0 stands for the default
		defaults = append(defaults, "--instances=1")
	}
	if !c.Flag("pool").Changed {
		defaults = append(defaults, "a --pool that is large enough")
	}
	if defaults == nil {
		return ""
	}
	return strings.Join(text.Wrap("", "  ", "This review assumes "+text.List(defaults, "and")+
		". If your service differs, press Ctrl-C and set them."), "\n")
}

func (f *reviewFlags) run(c *cobra.Command, _ []string) error {
	kind := assessment.Reviews.Reserving(page.HTMLFile, page.MarkdownFile, page.FigureFile).Reserving(review.Subdirs()...)
	m, err := begin(c, &f.output, kind, f.check)
	if err != nil {
		return err
	}
	if assumed := assumptions(c); assumed != "" {
		m.show(experiment.Progress{Notice: assumed})
	}
	record, err := review.Run(c.Context(), f.plan, f.backend(m.show), m.dir, m.previous, m.show)
	m.next = "Resume with: " + resumeCommand(c, f.out)
	if record != nil && !record.Interrupted {
		m.next = "Open " + filepath.Join(f.out, page.HTMLFile)
		err = errors.Join(err, savePage(c.ErrOrStderr(), record, f.out))
	}
	if c.Context().Err() != nil {
		m.next, err = "", nil
	}
	return m.end(record, err, summarizer[assessment.Review]{
		count: func(r *assessment.Review) int {
			if _, measured, err := savedState(r, f.out); !measured && err == nil { // what cannot be loaded is kept
				return 0
			}
			return len(r.Designs())
		},
		write:     page.WriteText,
		anomalies: func(r *assessment.Review) string { return latencytext.Anomalies(r.AllAnomalies()) },
		problems:  func(r *assessment.Review) string { return strings.Join(r.Problems(), "; ") },
	})
}
