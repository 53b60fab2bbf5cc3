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

	"lockcost/bench"
	"lockcost/bench/internal/metrics"
	"lockcost/env"
	"lockcost/env/external"
	"lockcost/results"
	"lockcost/results/analysis"
	"lockcost/results/store"
	"lockcost/results/text"
	"lockcost/workloads"
	"lockcost/workloads/lock"
)

// runFlags are the flags of `lockcost run`. Most of them are also those of
// `lockcost sweep`.
type runFlags struct {
	output
	serverFlags
	clients          clientFlags
	plan             *bench.Plan
	paths            string
	replicas         int
	sentinels        int
	explicitTopology bool              // for replicas or Sentinels
	servers          external.Provider // the user's
	addresses        map[*env.Service]*[]string
	nodes            nodeFlags
	ledger           string
	shard            string
	details          bool
	metrics          string // address to listen on
	live             *metrics.Server
}

func newRun() *cobra.Command {
	plan := bench.DefaultPlan()
	plan.RelaxedLedger = true
	f := &runFlags{plan: &plan}
	c := &cobra.Command{
		Use:   "run",
		Short: "Measure paths at a rate, on a stack of real servers",
		Long: `Run starts the servers that the paths need, or uses yours. In each round the paths
take turns at the given rate, in short slices in random order. The summary has each
path's latency and its difference from setnx. --details prints every table too.

Everything is kept in a folder, from which lockcost plot draws the figures. A run
may take hours: lockcost plot draws what there is so far. A failover does not end
a run, which counts the errors and says when the primary changed.

A client tries once to get a lock, and is refused if somebody else holds it. With
--acquire-timeout it keeps trying.

` + pathsHelp(),
		Example: `  # the four paths at 1000 a second: about a minute
  lockcost run

  # a quick look at two of them
  lockcost run --paths setnx,setnx-wait --rounds 6

  # WAIT in a second round trip, beside the pipelined form
  lockcost run --paths setnx,setnx-wait,setnx-wait:round-trips=2

  # on two networks: loopback, and replica and ledger both 1 ms away
  lockcost run --replica-rtt 0,1ms --ledger-rtt 0,1ms

  # every path, on servers that all sync their disks
  lockcost run --paths all --durability strict

  # clients compete for ten locks, and hold each for 5 ms
  lockcost run --paths setnx,redlock,etcd,zookeeper --keys 10 --hold 5ms --acquire-timeout 1s

  # one hot order: the first job charges it, and the others only read it
  lockcost run --paths setnx,fencing,optimistic --orders 1

  # one path for two hours; ping is measured as long, so this takes four
  lockcost run --paths setnx --rounds 1 --duration 2h

  # live numbers for Prometheus, on this machine only
  lockcost run --duration 10m --metrics 9464

  # one of three machines that make one load together; then: lockcost merge
  lockcost run --env external --redis 10.0.0.5:6379 --paths setnx,setnx-wait \
      --rate 60000 --shard 1/3 --start-at 2026-01-31T12:00:00Z --out shard-1

  # what it costs to renew locks: they last 5 s and are held for 4 s
  lockcost run --paths setnx,watchdog --ttl 5s --hold 4s --op-timeout 10s --rate 200

  # what Redisson and redis-py cost, after: make clients
  lockcost run --paths setnx,setnx-wait,redisson,redis-py

  # Redisson as your team has set it
  lockcost run --paths setnx,redisson --client-config redisson.yaml

  # your own servers; without --ledger only the locks are measured
  lockcost run --env external --redis redis://user:password@10.0.0.5:6379 \
      --paths setnx,setnx-wait
  lockcost run --env external --redis 10.0.0.5:6379 \
      --ledger 'user:password@tcp(10.0.0.6:3306)/lockcost'`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.flags(c)
	c.Flags().StringVar(&f.metrics, "metrics", "", "answer Prometheus on this address while the run goes on, at /metrics: host:port, or a port for loopback alone")
	f.shardFlags(c.Flags())
	detailsFlag(c, &f.details)
	return c
}

// pathsHelp lists the paths and their options.
func pathsHelp() string {
	text := "Paths, options as name:option=value:\n"
	for _, p := range workloads.Catalog() {
		text += fmt.Sprintf("  %-11s %s\n", p.Name, p.Summary)
		if options := p.OptionsHelp(); options != "" {
			text += "              " + options + "\n"
		}
	}
	return strings.TrimRight(text, "\n")
}

func (f *runFlags) flags(c *cobra.Command) {
	p, set := f.plan, c.Flags()
	set.SortFlags = false
	set.StringVar(&f.paths, "paths", "setnx,setnx-wait,fencing,idempotent", "paths to measure; or all: every path that the servers can run. ping is always measured too")
	set.Float64Var(&p.Rate, "rate", p.Rate, fmt.Sprintf("arrivals per second (%v with lock clients in other languages)", clientsRate))
	set.DurationVar(&p.Duration, "duration", p.Duration, "measured time of each path in a round; longer by default below 1000/s")
	set.DurationVar(&p.Slice, "slice", p.Slice, "minimum length of a path's turn within a round")
	set.DurationVar(&p.Warmup, "warmup", p.Warmup, "unmeasured load before each round (at least --hold)")
	set.IntVar(&p.Rounds, "rounds", p.Rounds, "rounds on each network; fewer by default if they are long; a confidence interval needs 6")
	set.SetNormalizeFunc(func(_ *pflag.FlagSet, name string) pflag.NormalizedName {
		if name == "runs" { // the former name, which scripts may use
			name = "rounds"
		}
		return pflag.NormalizedName(name)
	})
	set.StringVar((*string)(&p.Arrivals), "arrivals", string(p.Arrivals), "constant or poisson")
	set.IntVar(&p.Workers, "workers", p.Workers, "most operations in flight (0: 2 × rate × (longest timeout + hold), at least 64, at most 4096)")
	set.DurationVar(&p.OpTimeout, "op-timeout", p.OpTimeout, "time after which an operation is given up")
	set.Uint64Var(&p.Seed, "seed", p.Seed, "of the random order and of Poisson arrivals (0: a new one, which is recorded)")
	set.DurationVar(&p.TTL, "ttl", p.TTL, "of the locks")
	set.DurationVar(&p.Hold, "hold", p.Hold, "how long each lock is held on purpose")
	set.IntVar(&p.Keys, "keys", p.Keys, "number of lock keys, drawn at random (0: a new key each time)")
	set.IntVar(&p.Orders, "orders", p.Orders, "number of orders, drawn at random (0: a new order each time)")
	set.DurationVar(&p.AcquireTimeout, "acquire-timeout", p.AcquireTimeout, "how long to keep trying for a lock that somebody else holds (0: try once)")
	set.IntVar(&p.WaitReplicas, "wait-replicas", p.WaitReplicas, "replicas that WAIT waits for")
	set.DurationVar(&p.WaitTimeout, "wait-timeout", p.WaitTimeout, "of WAIT; whole milliseconds, at least 1ms")
	near := []time.Duration{0}
	set.DurationSliceVar(&p.ReplicaRTTs, "replica-rtt", near, "`RTTs` to add between primary and replicas, one for each network, such as 0,1ms")
	set.DurationSliceVar(&p.LedgerRTTs, "ledger-rtt", near, "`RTTs` to add between the client and the ledger, one for each network")
	set.DurationSliceVar(&p.ClientRTTs, "client-rtt", near, "`RTTs` to add between the client and the lock service, one for each network")
	set.DurationVar(&p.RTTJitter, "rtt-jitter", 0, "range of each one-way delay of --replica-rtt and --client-rtt")
	f.clients.flags(set)
	f.envFlag(set, "where the servers come from: process or container (lockcost starts them), or external (yours)")
	set.IntVar(&f.replicas, "replicas", 1, "replicas to start")
	set.IntVar(&f.sentinels, "sentinels", 3, "Sentinels to start")
	f.nodes = newNodeFlags(set, func(s *lock.Service) int { return s.Nodes })
	set.StringVar((*string)(&p.Durability), "durability", "", "relaxed (no server waits for a disk) or strict (every server does); left out, each server's default, but the ledger does not wait")
	f.programFlag(set)
	f.imageFlags(set)
	set.StringVar(&f.servers.Redis, "redis", "", "external: the primary, host:port or redis[s]://user:password@host:port/db")
	set.StringSliceVar(&f.servers.ReplicasAt, "replicas-at", nil, "external: the replicas, host:port,…")
	set.StringSliceVar(&f.servers.Sentinels, "sentinel", nil, "external: the Sentinels, host:port,…")
	set.StringVar(&f.servers.MasterName, "master-name", "mymaster", "external: the primary's name among the Sentinels")
	set.StringSliceVar(&f.servers.Via, "via", nil, "external: where to dial servers that Sentinels announce elsewhere, ANNOUNCED=DIAL,… as host:port=host:port")
	set.StringVar(&f.servers.TLS.CA, "tls-ca", "", "external: PEM file of the CA that signed the servers' certificates (default: those that this machine trusts); for rediss:// and the ledger's tls=true")
	set.StringVar(&f.servers.TLS.Cert, "tls-cert", "", "external: PEM file of our certificate, for servers that want one")
	set.StringVar(&f.servers.TLS.Key, "tls-key", "", "external: PEM file of its key")
	set.StringSliceVar(&f.servers.RedlockNodes, "redlock-at", nil, "external: the independent Redis servers of redlock, host:port,…")
	f.addresses = map[*env.Service]*[]string{}
	for _, s := range workloads.Services() {
		f.addresses[s.Service] = set.StringSlice(s.Name, nil, "external: the servers of "+s.Title+", host:port,…")
	}
	set.StringVar(&f.ledger, "ledger", "", "external: the ledger, user:password@tcp(host:port)/database; none: do without one")
	set.StringVar(&f.out, "out", "", "folder of the run (default results/<UTC time>)")
}

// check turns the flags into a plan, or says what is wrong with them.
func (f *runFlags) check(c *cobra.Command) (err error) {
	p := f.plan
	p.Nodes = f.nodes.counts()
	if p.Paths, p.SkipUnsupported, err = f.clients.paths(f.paths); err != nil {
		return err
	}
	if !c.Flags().Changed("rate") && slices.ContainsFunc(p.Paths, func(path workloads.Path) bool { return path.Client() != nil }) {
		p.Rate = min(p.Rate, clientsRate)
	}
	if !c.Flags().Changed("warmup") {
		p.Warmup = max(p.Warmup, p.Hold) // until the number of held locks is steady
	}
	if err := f.checkServers(c); err != nil {
		return err
	}
	if err := f.checkShard(time.Now()); err != nil {
		return err
	}
	if !c.Flags().Changed("duration") {
		p.Duration = p.DefaultDuration()
	}
	if !c.Flags().Changed("rounds") {
		p.Rounds = p.DefaultRounds()
	}
	if p.Seed == 0 {
		p.Seed = uint64(time.Now().UnixNano())
	}
	if err := p.Check(); err != nil || f.metrics == "" {
		return err
	}
	if f.live, err = metrics.Serve(f.metrics, bench.Revision()); err != nil {
		return fmt.Errorf("--metrics: %w", err)
	}
	return nil
}

func (f *runFlags) run(c *cobra.Command, _ []string) error {
	m, err := begin(c, &f.output, store.Runs, f.check)
	if err != nil {
		return err
	}
	defer f.live.Close()
	if f.live != nil {
		f.log(c, "Prometheus finds this run at", f.live.URL())
	}
	if f.shard != "" {
		m.next = "When all drivers are done, put their folders together with: lockcost merge"
	}
	var record *results.Record
	stack, err := f.start(c.Context(), f.plan.Spec(), m.show)
	if err == nil {
		record, err = bench.Run(c.Context(), *f.plan, stack, m.dir, m.previous, func(p bench.Progress) {
			f.live.Watch(p)
			m.show(p)
		})
		err = errors.Join(err, stack.Close())
	}
	return m.end(record, err, summarizer[results.Record]{
		count: (*results.Record).Count,
		write: func(w io.Writer, r *results.Record) error { return writeRun(w, r, f.details) },
		problems: func(r *results.Record) string {
			if r.Plan.Shard > 0 {
				return "" // merge judges the whole load
			}
			return analysis.Problems(r.Paths)
		},
	})
}

// detailsFlag defines --details, which prints all tables besides the answer.
func detailsFlag(c *cobra.Command, details *bool) {
	c.Flags().BoolVar(details, "details", false, "print every table and note beside the answer")
}

// writeRun prints the answer. With details it also prints every table.
func writeRun(w io.Writer, record *results.Record, details bool) error {
	if err := text.WriteSummary(w, record); err != nil || !details {
		return err
	}
	fmt.Fprintln(w)
	return text.WriteDetails(w, record)
}
