package proxy

import (
	"fmt"
	"net/netip"
	"time"

	"lockcost/env"
)

// Options configure Start.
type Options struct {
	Targets []string // IPv4 addresses with their ports; each gets a listener
	CPUs    []int    // CPU affinity; empty means all CPUs
	// InProcess runs the proxy on goroutines of the caller's process, and ignores CPUs. It then takes no CPU time from
	// the servers, but its delays are exact only while that process busy-polls the network.
	InProcess bool
	// Probe is sent to the first target to measure round trips. Calibrate and
	// StartWatch need it.
	Probe Probe
	// Sources maps the index of a target to a client's IP address. Several targets may name the same server.
	// A connection from that IP address to any of their listeners is treated as a connection to the target
	// with that index. So two clients can dial the same address and still get different faults (see State).
	Sources map[int]netip.Addr
	// Redial maps the index of a target to how long the proxy keeps dialing it if it refuses the
	// connection. The client's connection stays open meanwhile. This is for clients that would not
	// dial again after the proxy has accepted and closed their connection.
	Redial map[int]time.Duration
	// QuickACK acknowledges the clients' data at once, so that a client without TCP_NODELAY behaves like one with it.
	// Otherwise its writes would now and then wait 40 ms for the proxy's delayed ACK. It has no effect except on Linux.
	QuickACK bool
}

// Probe is a cheap request. The server must answer each message with one short reply.
type Probe struct {
	Handshake []byte // sent once per connection; optional
	Request   []byte
}

// State is the set of faults for one target. Its delay adds to that of SetDelay.
type State env.RouteState

func parseTarget(addr string) (netip.AddrPort, error) {
	target, err := netip.ParseAddrPort(addr)
	if err != nil || !target.Addr().Is4() {
		return target, fmt.Errorf("proxy to %q: want an IPv4 address and a port", addr)
	}
	return target, nil
}
