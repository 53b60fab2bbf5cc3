package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"lockcost/bench"
	"lockcost/bench/internal/doctor"
	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/results"
	"lockcost/results/text"
)

type doctorFlags struct {
	output
	serverFlags
	quick bool
}

func newDoctor() *cobra.Command {
	f := &doctorFlags{}
	c := &cobra.Command{
		Use:   "doctor",
		Short: "Measure the instrument itself, beside the machine's own floor",
		Long: `Doctor compares lockcost's load generator with the fastest that this machine can
do: how late operations start, what it adds to a PING and a SET, whether it adds
the same to slow answers as to fast ones, and how its throughput compares with
redis-benchmark's. It starts a Redis for that.

Exit status 3 says that it missed a target.`,
		Example: `  lockcost doctor                  # some 80 seconds
  lockcost doctor --quick          # 15 seconds: no throughput, fewer samples
  lockcost doctor --format json`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	f.envFlag(c.Flags(), "where its Redis runs: process or container")
	f.redisImageFlags(c.Flags())
	c.Flags().BoolVar(&f.quick, "quick", false, "no throughput, fewer samples and delays")
	return c
}

func (f *doctorFlags) run(c *cobra.Command, _ []string) error {
	if err := cmp.Or(f.output.check(), f.serverFlags.check(c, envProcess, envContainer)); err != nil {
		return usage(err)
	}
	progress := newProgress(c.ErrOrStderr(), f.quiet)
	found, err := f.examine(c.Context(), progress)
	progress.close()
	if c.Context().Err() != nil {
		return &statusError{exitInterrupted, errors.New("interrupted")}
	}
	if err == nil {
		err = f.print(c, found, func(w io.Writer) error { return text.WriteDoctor(w, found) })
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(found.Targets(), func(t results.Target) bool { return !t.Met }) {
		return inconclusive("the driver misses a target on this machine at the moment")
	}
	return nil
}

// examine tests the driver with a Redis that it starts.
func (f *doctorFlags) examine(ctx context.Context, p *progress) (found results.Doctor, err error) {
	p.show(bench.Progress{Step: "starting a Redis"})
	cpus := placement.Current().Pin()
	stack, err := f.provider(p.show).Start(ctx, env.Spec{Pin: cpus})
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	return doctor.Run(ctx, doctor.Options{
		Redis: stack.Redis, CPUs: cpus, Full: !f.quick,
		Progress: func(done, total int) {
			p.show(bench.Progress{Step: fmt.Sprintf("measuring the instrument: %d %% done", 100*done/total/10*10), Done: done, Total: total})
		},
	})
}
