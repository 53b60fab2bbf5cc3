package proxy

import (
	"fmt"
	"time"

	"lockcost/env"
)

// direction is the way a chunk travels.
type direction int

const (
	request direction = iota // from the client to the server
	reply                    // from the server to the client
)

// State is what one link of a Process does to the data, in addition to the delay
// that SetDelay has set for all links.
type State env.RouteState

// burstTime is how much data a limited link passes at once, as a time.
const burstTime = 10 * time.Millisecond

// check returns an error for an impossible state.
func (s State) check() error {
	if s.Delay < 0 || s.BytesPerS < 0 {
		return fmt.Errorf("a link with a delay of %v and %d bytes a second: neither can be below 0", s.Delay, s.BytesPerS)
	}
	return nil
}

// holds tells whether the state holds back all data in a direction.
func (s State) holds(d direction) bool {
	if d == request {
		return s.HoldRequests
	}
	return s.HoldReplies
}

// burst returns how many of n bytes may pass at once.
func (s State) burst(n int) int {
	if s.BytesPerS == 0 {
		return n
	}
	limit := s.BytesPerS / int64(time.Second/burstTime)
	return int(min(int64(n), max(limit, 1)))
}

// transferTime returns how long n bytes take.
func (s State) transferTime(n int) time.Duration {
	if s.BytesPerS == 0 {
		return 0
	}
	return time.Duration(float64(n) / float64(s.BytesPerS) * float64(time.Second))
}
