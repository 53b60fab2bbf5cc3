package proxy

import (
	"fmt"
	"time"

	"lockcost/env"
)

type direction int

const (
	request direction = iota // from the client to the server
	reply                    // from the server to the client
)

// State is the set of faults for one target. Its delay adds to that of SetDelay.
type State env.RouteState

// burstTime is the burst size of the bandwidth limit, as transfer time.
const burstTime = 10 * time.Millisecond

func (s State) check() error {
	if s.Delay < 0 || s.BytesPerS < 0 {
		return fmt.Errorf("delay (%v) and bandwidth (%d B/s) must not be negative", s.Delay, s.BytesPerS)
	}
	return nil
}

// holds reports whether the state holds back all data in a direction.
func (s State) holds(d direction) bool {
	if d == request {
		return s.HoldRequests
	}
	return s.HoldReplies
}

// burst returns how many of n bytes may be sent at once.
func (s State) burst(n int) int {
	if s.BytesPerS == 0 {
		return n
	}
	limit := s.BytesPerS / int64(time.Second/burstTime)
	return int(min(int64(n), max(limit, 1)))
}

// transferTime returns the time to send n bytes at the bandwidth limit.
func (s State) transferTime(n int) time.Duration {
	if s.BytesPerS == 0 {
		return 0
	}
	return time.Duration(float64(n) / float64(s.BytesPerS) * float64(time.Second))
}
