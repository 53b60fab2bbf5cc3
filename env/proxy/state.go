package proxy

import (
	"lockcost/env"
)

type direction int

const (
	request direction = iota // from the client to the server
	reply                    // from the server to the client
)

// State is the set of faults for one target. Its delay adds to that of SetDelay.
type State env.RouteState

// holds reports whether the state holds back all data in a direction.
func (s State) holds(d direction) bool {
	if d == request {
		return s.HoldRequests
	}
	return s.HoldReplies
}
