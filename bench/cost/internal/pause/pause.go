// Package pause measures for how long a CPU did not run at all, as happens when a hypervisor serves another guest
// or a page fault of this one.
//
// The steal time in /proc/stat has steps of 10 ms, and leaves out many such pauses. So a thread on each CPU sleeps for
// a millisecond at a time and notes how late it wakes up. It subtracts the time that it has waited in the kernel's
// run queue, so that no process of this machine can cause a pause, however busy it keeps the CPU.
package pause

import (
	"context"
	"runtime"
	"sync/atomic"
	"time"

	"lockcost/env/reexec"
)

const name = "pause detector"

// Worker returns the subprocess that Start runs. The threads cannot be in the driver's process, because they would
// compete with it for the Go scheduler.
func Worker() reexec.Worker {
	return reexec.NewWorker(name, func(_ context.Context, cpus []int, c *reexec.Child) error {
		runtime.GOMAXPROCS(len(cpus) + 1) // the threads keep their share of the scheduler while they sleep
		var total atomic.Int64
		for _, cpu := range cpus {
			if err := watch(cpu, func(d time.Duration) { total.Add(int64(d)) }); err != nil {
				return err
			}
		}
		return reexec.Serve(c, nil, func(any) (any, error) { return total.Load(), nil })
	})
}

// Detector watches a set of CPUs.
type Detector struct {
	process *reexec.Process
}

// Start starts watching the CPUs. It fails on systems other than Linux, and on kernels without schedstat in /proc. The
// caller must call Stop.
func Start(ctx context.Context, cpus []int) (*Detector, error) {
	process, err := reexec.Start(ctx, reexec.Options{Worker: name, Config: cpus, CPUs: cpus}, nil)
	if err != nil {
		return nil, err
	}
	return &Detector{process}, nil
}

// Stop returns the length of all pauses since Start, summed over the CPUs. It is a lower bound, because up to a
// millisecond of each pause is not seen. It is 0 if d is nil or its process has failed.
func (d *Detector) Stop() (total time.Duration) {
	if d != nil {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		_ = d.process.Call(ctx, nil, &total)
		_ = d.process.Close()
	}
	return total
}
