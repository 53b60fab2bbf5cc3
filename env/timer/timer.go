// Package timer provides sub-millisecond timers that do not busy-wait.
package timer

import (
	"errors"
	"time"
)

// ErrStopped is what Wait returns after Stop.
var ErrStopped = errors.New("stopped")

// Clock measures the monotonic time since it was made.
type Clock struct {
	Base time.Time
	mono int64 // CLOCK_MONOTONIC at Base, if the timer needs it
}

// Now returns the time since Base.
func (c *Clock) Now() time.Duration { return time.Since(c.Base) }

// Shift returns a clock whose Base is moved by offset. Times before Base are negative.
func (c *Clock) Shift(offset time.Duration) *Clock {
	return &Clock{Base: c.Base.Add(offset), mono: c.mono + int64(offset)}
}

// Timer wakes one goroutine. Only one goroutine may use it, but any may call
// Stop.
type Timer interface {
	// Wait returns at until or later, or returns ErrStopped.
	Wait(until time.Duration) error
	// Stop makes the current Wait and all later ones return ErrStopped.
	Stop()
	Close() error
}

// NeverEarly returns a Timer that waits again whenever t wakes up too early according to c.
func NeverEarly(t Timer, c *Clock) Timer { return neverEarly{t, c} }

type neverEarly struct {
	Timer
	clock *Clock
}

func (e neverEarly) Wait(until time.Duration) error {
	for {
		if err := e.Timer.Wait(until); err != nil {
			return err
		}
		if e.clock.Now() >= until {
			return nil
		}
	}
}
