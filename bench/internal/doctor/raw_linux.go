package doctor

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"lockcost/env/timer"
	"lockcost/results/hlog"
)

// timerLag records the wake-up lag of n calls to clock_nanosleep(2).
func timerLag(ctx context.Context, lag *hlog.Histogram, n int) error {
	return onThread(func() error {
		return paced(ctx, n, func(late int64) error {
			lag.Record(late)
			return nil
		})
	})
}

// interruptions spins on the clock for busy and records each time the thread lost its CPU
// to an interrupt, another thread or the hypervisor.
func interruptions(ctx context.Context, dst *hlog.Histogram, busy time.Duration) error {
	return onThread(func() error {
		clock := timer.NewClock()
		for last := clock.Now(); last < busy; {
			now := clock.Now()
			if gap := now - last; gap > minInterruption {
				dst.Record(int64(gap))
			}
			last = now
		}
		return context.Cause(ctx)
	})
}

// onThread runs f on a separate thread with a timer slack of 1 ns (prctl(2),
// PR_SET_TIMERSLACK).
func onThread(f func() error) error {
	done := make(chan error, 1)
	go func() {
		runtime.LockOSThread() // never unlocked, so the thread ends with f, and its timer slack with it
		if err := unix.Prctl(unix.PR_SET_TIMERSLACK, 1, 0, 0, 0); err != nil {
			done <- fmt.Errorf("prctl(PR_SET_TIMERSLACK): %w", err)
			return
		}
		done <- f()
	}()
	return <-done
}

// paced calls f n times at baseRate, passing each call's lag in nanoseconds.
func paced(ctx context.Context, n int, f func(late int64) error) error {
	const gap = time.Second / baseRate
	// Reading this clock makes no system call, which would wake sysmon every 20 µs.
	clock := timer.NewClock()
	deadline := clock.Now()
	for range n {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		deadline += gap
		if err := sleepUntil(clock.Kernel(deadline)); err != nil {
			return err
		}
		late := clock.Now() - deadline
		if err := f(int64(late)); err != nil {
			return err
		}
		if late > gap {
			deadline = clock.Now() // several missed ticks count as one late tick
		}
	}
	return nil
}

func sleepUntil(deadline int64) error {
	until := unix.NsecToTimespec(deadline)
	for {
		err := unix.ClockNanosleep(unix.CLOCK_MONOTONIC, unix.TIMER_ABSTIME, &until, nil)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EINTR) {
			return fmt.Errorf("clock_nanosleep: %w", err)
		}
	}
}

// raw measures round trips with blocking write(2) and read(2).
func (s *suite) raw(dst *hlog.Histogram, command func() [][]byte) func(context.Context) error {
	return func(ctx context.Context) error {
		return onThread(func() error {
			c, err := dialRaw(s.Redis.Primary)
			if err != nil {
				return err
			}
			defer c.file.Close()
			return paced(ctx, s.roundTrips, func(int64) error {
				c.prepare(command()...)
				start := time.Now()
				err := c.roundTrip()
				dst.Record(int64(time.Since(start)))
				return err
			})
		})
	}
}
