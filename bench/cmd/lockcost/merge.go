package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockcost/bench"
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
		Short: "Make one record of a load that several drivers made together",
		Long: `Merge takes the folders that lockcost run --shard has left on each machine, and
makes one run of them. It adds the histograms, never averages percentiles, and
judges the whole load. plot and report take the folder like any other.

It refuses folders that are missing, incomplete or given twice, and those of
different plans, servers or versions of lockcost.`,
		Example: `  # on two machines, with the same time on both
  lockcost run --env external --redis 10.0.0.5:6379 --paths setnx,setnx-wait --rate 40000 \
      --shard 1/2 --start-at 2026-01-31T12:00:00Z --out shard-1
  lockcost run --env external --redis 10.0.0.5:6379 --paths setnx,setnx-wait --rate 40000 \
      --shard 2/2 --start-at 2026-01-31T12:00:00Z --out shard-2

  # on one of them, once both folders are there
  lockcost merge shard-1 shard-2 --out results/together
  lockcost plot results/together`,
		RunE: f.run,
	}
	f.output.flags(c)
	detailsFlag(c, &f.details)
	c.Flags().StringVar(&f.out, "out", "", "folder of the merged run, which must hold none yet (needed)")
	return c
}

func (f *mergeFlags) run(c *cobra.Command, dirs []string) error {
	if err := cmp.Or(f.check(), bench.ErrorIf(f.out == "", "--out: name a folder for the merged run")); err != nil {
		return usage(err)
	}
	shards, err := merge.Open(dirs)
	if err != nil {
		return usage(err)
	}
	folder, err := store.Runs.Create(f.out)
	if err != nil {
		return usage(err)
	}
	record, err := shards.Merge(folder)
	if err != nil {
		return errors.Join(err, folder.Discard())
	}
	err = f.print(c, record, func(w io.Writer) error { return writeRun(w, record, f.details) })
	fmt.Fprintf(c.ErrOrStderr(), "Kept in %s. Draw it with: %s plot %s\n", f.out, c.Root().CommandPath(), f.out)
	return cmp.Or(err, inconclusive(analysis.Problems(record.Paths)))
}
