package proxy

import (
	"net/netip"

	"lockcost/env"
)

// Options configure Start.
type Options struct {
	Targets []string // IPv4 addresses with their ports; each gets a listener
	CPUs    []int    // CPU affinity; empty means all CPUs
	// Probe is sent to the first target to measure round trips. Calibrate and
	// StartWatch need it.
	Probe Probe
	// Sources reserves targets, by index, for a client IP address. A connection from that
	// address belongs to the reserved target, whichever listener with the same upstream
	// accepts it. So clients that must dial the same address can have different States.
	Sources map[int]netip.Addr
	// Redial lists the targets, by index, that the proxy keeps dialing for up to a second if they
	// refuse the connection. Their clients would retry a refused connection, but not one that the
	// proxy has accepted and closed.
	Redial []int
}

// Probe is a cheap request. The server must answer each message with one short reply.
type Probe struct {
	Handshake []byte // sent once per connection; optional
	Request   []byte
}

// State is the set of faults for one target. Its delay adds to that of SetDelay.
type State env.RouteState
