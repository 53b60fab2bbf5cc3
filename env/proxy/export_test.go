package proxy

// Relay lets tests run a relay in their own process, where the race detector can
// watch it.
type Relay = relay

// NewRelay starts a relay.
func NewRelay(targets ...string) (*Relay, error) { return newRelay(Options{Targets: targets}) }

// Addrs returns what the clients of each target dial.
func (r *relay) Addrs() []string { return r.addrs }
