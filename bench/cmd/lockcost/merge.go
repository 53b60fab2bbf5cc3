package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"

	"lockcost/env/spelling"
	"lockcost/plots/latencytext"
	"lockcost/results/latency/merge"
	"lockcost/results/latency/runstore"
)

func newMerge() *cobra.Command {
	var o output
	var details bool
	c := &cobra.Command{
		Use:   "merge DIR",
		Short: "Combine the results of several drivers",
		Long: `Merge combines the directories DIR/driver-1, DIR/driver-2 and so on, which "lockcost run --driver"
wrote, into one run in DIR. Drivers that share a file system do this by themselves. Merge adds the
histograms and never averages percentiles. It rejects a missing driver and one of another run. If
the run ended early, it keeps the rounds that all drivers completed, and exits with status 3.`,
		Example: `  # on two machines
  lockcost run --redis 10.0.0.5:6379 --rate 40000 --driver 1/2 --out results/peak
  lockcost run --redis 10.0.0.5:6379 --rate 40000 --driver 2/2 --out results/peak

  # on the first, after copying results/peak/driver-2 to it
  lockcost merge results/peak`,
		RunE: func(c *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage(errors.New("want one directory, the --out of the run"))
			}
			dir, err := spelling.Path(args[0])
			if err != nil {
				return usage(err)
			}
			return mergeRun(c, &o, dir, details)
		},
	}
	o.flags(c)
	detailsFlag(c, &details)
	return c
}

// mergeRun merges the records of the drivers in dir, and prints the summary.
func mergeRun(c *cobra.Command, o *output, dir string, details bool) error {
	drivers, err := merge.Open(dir)
	if err != nil {
		return usage(err)
	}
	out, err := runstore.Runs.Create(dir)
	if err != nil {
		return usage(err)
	}
	defer out.Close()
	record, err := drivers.Merge(out)
	if err != nil {
		return errors.Join(err, out.Discard())
	}
	err = o.print(c, record, func(w io.Writer) error { return writeRun(w, record, details) })
	fmt.Fprintf(c.ErrOrStderr(), "Results saved to %s. Plot them with: %s plot %s\n",
		dir, c.Root().CommandPath(), shellescape.Quote(dir))
	problem := cmp.Or(unmeasuredPaths(record), latencytext.Problems(record))
	if record.Interrupted {
		problem = "the run is incomplete"
	}
	return violation(latencytext.Anomalies(record.Anomalies), cmp.Or(err, inconclusive(problem)))
}
