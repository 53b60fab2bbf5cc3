//go:build !linux

package doctor

import (
	"context"
	"time"

	"lockcost/results/hlog"
)

// timerLag measures Go's own timer, because the kernel's is not available here.
func timerLag(ctx context.Context, lag *hlog.Histogram, n int) error {
	const gap = time.Second / baseRate
	deadline := time.Now()
	for range n {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		deadline = deadline.Add(gap)
		time.Sleep(time.Until(deadline))
		late := time.Since(deadline)
		lag.Record(int64(late))
		if late > gap {
			deadline = time.Now()
		}
	}
	return nil
}

// interruptions records nothing on this system.
func interruptions(context.Context, *hlog.Histogram, time.Duration) error { return nil }

// raw measures nothing on this system.
func (s *suite) raw(*hlog.Histogram, func() [][]byte) func(context.Context) error {
	return func(context.Context) error { return nil }
}
