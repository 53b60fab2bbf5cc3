package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockcost/plots/text"
	"lockcost/results/analysis"
	"lockcost/results/merge"
	"lockcost/results/store"
)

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
