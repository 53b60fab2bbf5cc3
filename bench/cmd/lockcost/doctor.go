package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
		Short: "Check the accuracy of the load generator on this machine",
		Long: `Doctor measures the load generator against a local Redis: its scheduling lag, its overhead on PING
and SET, whether that overhead depends on the server's latency, and its throughput compared with
redis-benchmark. Exit status 3 means that it missed a target.`,
		Example: `  lockcost doctor                  # about 80 seconds
  lockcost doctor --quick          # 15 seconds: no throughput, fewer samples
  lockcost doctor --format json`,
		Args: noArguments,
		RunE: f.run,
	}
	f.output.flags(c)
	group(c, groupCommon, func(set *pflag.FlagSet) {
		set.BoolVar(&f.quick, "quick", false, "take fewer samples and skip the throughput test")
		f.envFlag(set)
		f.redisImageFlag(set)
	})
	return c
}

func (f *doctorFlags) run(c *cobra.Command, _ []string) error {
	if err := f.check(c); err != nil {
		return usage(err)
	}
	progress := newProgress(c.ErrOrStderr(), f.quiet)
	found, err := f.calibrate(c.Context(), progress)
	progress.close()
	if err == nil {
		err = f.print(c, found, func(w io.Writer) error { return text.WriteDoctor(w, found) })
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(found.Targets(), func(t results.Target) bool { return !t.Met }) {
		return inconclusive("the load generator missed an accuracy target on this machine")
	}
	return nil
}

func (f *doctorFlags) calibrate(ctx context.Context, p *progress) (found results.Doctor, err error) {
	p.show(bench.Progress{Step: "starting Redis"})
	cpus := placement.Current().Pin()
	stack, err := f.provider(p.show).Start(ctx, env.Spec{Pin: cpus})
	if err != nil {
		return found, err
	}
	defer func() { err = errors.Join(err, stack.Close()) }()
	return doctor.Run(ctx, doctor.Options{
		Redis: stack.Redis, CPUs: cpus, Full: !f.quick,
		Progress: func(done, total int) {
			p.show(bench.Progress{Step: fmt.Sprintf("measuring the load generator: %d %% done", 100*done/total/10*10),
				Done: done, Total: total})
		},
	})
}
