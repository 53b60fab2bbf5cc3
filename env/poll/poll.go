// Package poll waits for servers to reach a state.
package poll

import (
	"context"
	"fmt"
	"math"
	"time"
)

const interval = 10 * time.Millisecond

// NoTimeout makes Until wait for as long as its context lasts.
const NoTimeout time.Duration = math.MaxInt64

// Until calls try every 10 ms until it returns nil. After the timeout, or when ctx ends, the error wraps the last one
// of try, and in the latter case also the cause of ctx.
func Until(ctx context.Context, timeout time.Duration, try func() error) error {
	var last error
	for start := time.Now(); ; {
		err := try()
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil { // a canceled attempt says nothing about the server
			last = err
		}
		if time.Since(start) > timeout {
			return fmt.Errorf("after %v: %w", timeout, last)
		}
		if err := Sleep(ctx, interval); err != nil {
			return fmt.Errorf("%w: %w", err, last)
		}
	}
}

// Sleep waits for d. If ctx ends first, it returns its cause.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
