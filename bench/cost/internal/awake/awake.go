// Package awake keeps a CPU from halting, as the kernel's idle=poll does, but without privileges.
//
// A busy host can take a millisecond to resume a halted virtual CPU, whose caches are cold by then. A path pays for
// that at each of its round trips, although it is no cost of the path.
package awake

import (
	"context"
	"errors"

	"lockcost/env/placement"
	"lockcost/env/reexec"
)

const name = "idle loop"

// Worker returns the subprocess that Keep starts.
func Worker() reexec.Worker {
	return reexec.NewWorker(name, func(_ context.Context, _ struct{}, c *reexec.Child) error {
		if err := placement.FillIdleTime(); err != nil {
			return err
		}
		return reexec.Serve(c, nil, func(any) (any, error) { return nil, errors.ErrUnsupported })
	})
}

// Keep starts a process that runs on a CPU whenever nothing else does, until it is closed or this process ends. Ctrl-Z
// suspends both.
//
// It gives way only to the processes of its own session and cgroup, so it must not run beside other servers than the
// children of this process.
func Keep(ctx context.Context, cpu int) (*reexec.Process, error) {
	return reexec.Start(ctx, reexec.Options{Worker: name, Config: struct{}{}, CPUs: []int{cpu}, Idle: true}, nil)
}
