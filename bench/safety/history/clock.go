package history

import "time"

// Clock measures the time of a trial, in nanoseconds since Start.
type Clock struct{ Start time.Time }

// Now returns the current time.
func (c Clock) Now() int64 { return int64(time.Since(c.Start)) }

// Since returns how long ago a time of the trial was.
func (c Clock) Since(ns int64) time.Duration { return time.Duration(c.Now() - ns) }
