//go:build !linux || portable

package timer

import "time"

// NewClock starts a clock.
func NewClock() *Clock { return &Clock{Base: time.Now()} }

// sleeper uses Go's own timer, which may be a millisecond late. The delay
// appears as lag.
type sleeper struct {
	clock   *Clock
	stopped chan struct{}
}

// New makes a timer for the clock.
func New(c *Clock) (Timer, error) {
	return &sleeper{clock: c, stopped: make(chan struct{})}, nil
}

func (s *sleeper) Wait(until time.Duration) error {
	select {
	case <-s.stopped:
		return ErrStopped
	case <-time.After(until - s.clock.Now()):
		return nil
	}
}

func (s *sleeper) Stop() { close(s.stopped) }

func (s *sleeper) Close() error { return nil }

// HighResolution reports whether timers have sub-millisecond resolution.
const HighResolution = false
