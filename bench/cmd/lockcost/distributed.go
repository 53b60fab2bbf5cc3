package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockcost/bench/cost"
	"lockcost/bench/internal/experiment"
	"lockcost/plots/latencytext"
	"lockcost/results/latency"
	"lockcost/results/latency/merge"
	"lockcost/results/latency/runstore"
	"lockcost/results/store"
)

// jobIndex is the environment variable with which Kubernetes numbers the pods
// of an Indexed Job, from 0.
const jobIndex = "JOB_COMPLETION_INDEX"

// driverFlags defines the flags for a distributed run, in which several lockcost processes, the drivers, each
// generate a part of the load.
func (f *runFlags) driverFlags(set *pflag.FlagSet) {
	set.StringVar(&f.driver, "driver", "", "be driver I of N that share the load, written as `I/N`; job/N takes I from $"+
		jobIndex+". The drivers find each other in Redis by the last element of --out")
	set.DurationVar(&f.plan.Share.StartTimeout, "start-timeout", 2*time.Minute,
		"how long to wait for the other drivers to start")
}

// checkDriver validates the flags for a distributed run and completes the plan's Share.
func (f *runFlags) checkDriver(c *cobra.Command) (err error) {
	if !c.Flags().Changed("driver") {
		return experiment.ErrorIf(c.Flags().Changed("start-timeout"), "--start-timeout requires --driver")
	}
	s := &f.plan.Share
	if s.Number, s.Count, err = parseDriver(f.driver); err != nil {
		return err
	}
	out, err := filepath.Abs(f.out)
	s.Name = filepath.Base(out)
	return cmp.Or(err,
		experiment.ErrorIf(f.env != envExternal, "--driver requires servers that all drivers share: set --redis"),
		experiment.ErrorIf(f.out == "", "--driver requires --out, with the same name for all drivers"),
	)
}

// parseDriver parses a driver's number and the number of drivers, such as 2/4 or job/4.
func parseDriver(text string) (number, total int, err error) {
	first, second, _ := strings.Cut(text, "/")
	if first == "job" {
		index, err := strconv.Atoi(os.Getenv(jobIndex))
		if err != nil {
			return 0, 0, fmt.Errorf("--driver %s: $%s is %q, want the index of a Kubernetes Indexed Job",
				text, jobIndex, os.Getenv(jobIndex))
		}
		first = strconv.Itoa(index + 1)
	}
	number, err1 := strconv.Atoi(first)
	total, err2 := strconv.Atoi(second)
	if err1 != nil || err2 != nil || total < 1 {
		return 0, 0, fmt.Errorf("--driver %q: must be I/N, such as 2/4", text)
	}
	return number, total, nil
}

// runDriver runs one driver of a distributed run. Its own record is only a part of the result, so it prints no
// summary of that. The last driver to end merges the records, if it can see them all.
func (f *runFlags) runDriver(c *cobra.Command) error {
	dir, err := f.createDriverDir(c)
	if err != nil {
		return usage(err)
	}
	progress := newProgress(c.ErrOrStderr(), f.quiet)
	var record *latency.Record
	var last bool
	stack, err := f.start(c, progress.show)
	if err == nil {
		record, last, err = f.plan.RunDriver(c.Context(), stack, dir, progress.show)
		err = errors.Join(err, stack.Close())
	}
	progress.close()
	if record == nil || record.Count() == 0 {
		return errors.Join(err, dir.Discard(), dir.Close())
	}
	err = errors.Join(err, dir.Close())
	fmt.Fprintf(c.ErrOrStderr(), "The results of this driver are saved in %s.\n", dir.Name())
	switch all := merge.Present(f.out, f.plan.Share.Count); {
	case !all:
		fmt.Fprintf(c.ErrOrStderr(), "Copy those of the other drivers next to them, and run: %s merge %s\n",
			c.Root().CommandPath(), shellescape.Quote(f.out))
	case last && !runstore.Runs.ExistsIn(f.out):
		switch merged := mergeRun(c, &f.output, f.out, f.details); {
		case err == nil:
			return merged
		case !runstore.Runs.ExistsIn(f.out):
			fmt.Fprintln(c.ErrOrStderr(), "They were not merged:", merged)
		}
	}
	if errors.Is(err, cost.ErrIncomplete) && c.Context().Err() == nil {
		err = &statusError{exitInconclusive, err}
	}
	return violation(latencytext.Anomalies(record.Anomalies), err)
}

// createDriverDir validates the flags, and creates the directory of this driver below that of the run.
func (f *runFlags) createDriverDir(c *cobra.Command) (*store.Dir[latency.Record], error) {
	arguments := storedArgs(c)
	if err := f.check(c); err != nil {
		return nil, err
	}
	if err := checkSLOs(f.plan); err != nil {
		return nil, err
	}
	own := merge.DriverDir(f.out, f.plan.Share.Number)
	if runstore.Runs.ExistsIn(f.out) || runstore.Runs.ExistsIn(own) {
		return nil, fmt.Errorf("%s already holds a run: give each run a new name", f.out)
	}
	if err := runstore.Runs.CheckFree(f.out); err != nil { // the last driver merges into it
		return nil, err
	}
	dir, err := runstore.Runs.Create(own)
	if err == nil {
		dir.Arguments = arguments
	}
	return dir, err
}
