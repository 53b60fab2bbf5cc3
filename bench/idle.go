package bench

import (
	"context"

	"lockcost/env"
	"lockcost/env/placement"
	"lockcost/env/reexec"
)

// idleWorker spins at the lowest priority, so that its CPU never halts.
func idleWorker() reexec.Worker {
	return reexec.NewWorker("idle loop", func(ctx context.Context, _ struct{}, c *reexec.Child) error {
		go func() {
			for ctx.Err() == nil {
				continue
			}
		}()
		return reexec.Serve(c, nil, func(any) (any, error) { return nil, nil })
	})
}

// keepAwake keeps the servers' CPU from halting, like the kernel's idle=poll. It returns nil
// if they have more than one.
//
// A halted virtual CPU wakes more slowly the longer it has been idle. Where Redis shares it
// with the ledger, a longer job would therefore shorten the next acquire: idempotent acquired
// the very lock of setnx 7 µs faster.
func keepAwake(ctx context.Context, stack *env.Stack) (*reexec.Process, error) {
	if len(stack.Pinned) != 1 {
		return nil, nil
	}
	return reexec.Start(ctx, reexec.Options{
		Worker: idleWorker().Name, Config: struct{}{}, CPUs: stack.Pinned, Policy: placement.Idle,
	}, nil)
}
