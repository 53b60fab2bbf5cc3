package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/internal/experiment"
	"lockcost/plots/text"
	"lockcost/results/analysis"
	"lockcost/results/merge"
	"lockcost/results/store"
)

// jobIndex is the environment variable with which Kubernetes numbers the pods
// of an Indexed Job, from 0.
const jobIndex = "JOB_COMPLETION_INDEX"

// shardFlags defines the flags for a driver that shares the load with others.
func (f *runFlags) shardFlags(set *pflag.FlagSet) {
	s := &f.plan.Shard
	set.StringVar(&f.shard, "shard", "", "this driver's share of the load, as `I/N`; job/N reads I from $"+jobIndex)
	set.TimeVar(&s.StartAt, "start-at", time.Time{}, []string{time.RFC3339},
		"common start time of all shards (RFC 3339), at least 30s from now")
	set.DurationVar(&s.Gap, "gap", 0, "setup time between two sharded slices (default automatic)")
}

// maxStartDelay is how far in the future the common start may be.
const maxStartDelay = 24 * time.Hour

// checkShard validates the shard flags and completes the plan's Shard.
func (f *runFlags) checkShard(now time.Time) (err error) {
	s := &f.plan.Shard
	if f.shard == "" {
		return experiment.ErrorIf(!s.StartAt.IsZero() || s.Gap != 0, "--start-at and --gap require --shard")
	}
	wait, at := s.StartAt.Sub(now), s.StartAt.Format(time.RFC3339)
	if err := cmp.Or(
		experiment.ErrorIf(f.env != envExternal, "--shard requires servers that all drivers share: set --redis"),
		experiment.ErrorIf(s.StartAt.IsZero(),
			"--shard needs --start-at, the same time for all drivers, such as 2026-01-31T12:00:00Z"),
		experiment.ErrorIf(wait > maxStartDelay, "--start-at %s: must be at most %v from now", at, maxStartDelay),
		experiment.ErrorIf(wait <= 0, "--start-at %s is in the past: restart all drivers with a later time", at),
	); err != nil {
		return err
	}
	if f.plan.Seed == 0 {
		f.plan.Seed = uint64(s.StartAt.Unix()) // all drivers must have the same seed
	}
	s.Number, s.Count, err = parseShard(f.shard)
	return err
}

// parseShard parses a shard such as 2/4 or job/4.
func parseShard(text string) (number, total int, err error) {
	first, second, _ := strings.Cut(text, "/")
	if first == "job" {
		index, err := strconv.Atoi(os.Getenv(jobIndex))
		if err != nil {
			return 0, 0, fmt.Errorf("--shard %s: $%s is %q, want the index of a Kubernetes Indexed Job",
				text, jobIndex, os.Getenv(jobIndex))
		}
		first = strconv.Itoa(index + 1)
	}
	number, err1 := strconv.Atoi(first)
	total, err2 := strconv.Atoi(second)
	if err1 != nil || err2 != nil || total < 1 {
		return 0, 0, fmt.Errorf("--shard %s: must be I/N, such as 2/4", text)
	}
	return number, total, nil
}

type mergeFlags struct {
	output
	details bool
}

func newMerge() *cobra.Command {
	f := &mergeFlags{}
	c := &cobra.Command{
		Use:   "merge DIR... --out DIR",
		Short: "Combine the results of a sharded run",
		Long: `Merge combines the directories that "lockcost run --shard" wrote on each machine into one run. It
adds the histograms and never averages percentiles. It rejects missing, incomplete or duplicate
shards, and shards with different plans, servers or lockcost versions.`,
		Example: `  # on two machines, with the same time on both
  lockcost run --redis 10.0.0.5:6379 --paths setnx,setnx-wait --rate 40000 \
      --shard 1/2 --start-at 2026-01-31T12:00:00Z --out shard-1
  lockcost run --redis 10.0.0.5:6379 --paths setnx,setnx-wait --rate 40000 \
      --shard 2/2 --start-at 2026-01-31T12:00:00Z --out shard-2

  # on one of them, once both directories are there
  lockcost merge shard-1 shard-2 --out results/together
  lockcost plot results/together`,
		RunE: f.run,
	}
	f.output.flags(c)
	detailsFlag(c, &f.details)
	c.Flags().StringVar(&f.out, "out", "", "new `directory` for the merged run (required)")
	return c
}

func (f *mergeFlags) run(c *cobra.Command, dirs []string) error {
	if f.out == "" {
		return usage(errors.New("--out is required"))
	}
	shards, err := merge.Open(dirs)
	if err != nil {
		return usage(err)
	}
	out, err := store.Runs.Create(f.out)
	if err != nil {
		return usage(err)
	}
	record, err := shards.Merge(out)
	if err != nil {
		return errors.Join(err, out.Discard())
	}
	err = f.print(c, record, func(w io.Writer) error { return writeRun(w, record, f.details) })
	fmt.Fprintf(c.ErrOrStderr(), "Results saved to %s. Plot them with: %s plot %s\n", f.out, c.Root().CommandPath(), f.out)
	return violation(text.Anomalies(record.Anomalies), cmp.Or(err, inconclusive(analysis.Problems(record.Paths))))
}
