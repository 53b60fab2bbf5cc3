package proxytest

import "slices"

type direction int

const (
	request direction = iota // from the client to the server
	reply                    // from the server to the client
)

// cut is an armed fault.
type cut struct {
	direction direction
	remaining int // chunks until the fault; the last one is lost
	fired     chan struct{}
}

// CutReply drops the n-th reply from now, counted over all connections, and closes that
// connection. The returned channel is closed when the cut fires. n below 1 counts as 1.
//
// A reply is one read from the server, so pipelined or coalesced replies count as one. The
// cut stays armed until it fires or Heal is called.
func (p *Proxy) CutReply(n int) <-chan struct{} { return p.arm(reply, n) }

// CutRequest is like CutReply, but loses the n-th request before it reaches the
// server. The command is never executed, and the client cannot tell the
// difference.
func (p *Proxy) CutRequest(n int) <-chan struct{} { return p.arm(request, n) }

// Heal disarms all cuts. Their channels stay open.
func (p *Proxy) Heal() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cuts = nil
}

func (p *Proxy) arm(d direction, n int) <-chan struct{} {
	c := &cut{direction: d, remaining: max(n, 1), fired: make(chan struct{})}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.cuts = append(p.cuts, c)
	return c.fired
}

// count advances the armed cuts of a direction by one chunk and returns the channel of the
// one that fires, if any. At most one fires per chunk.
func (p *Proxy) count(d direction) chan struct{} {
	p.mu.Lock()
	defer p.mu.Unlock()
	var fired chan struct{}
	p.cuts = slices.DeleteFunc(p.cuts, func(c *cut) bool {
		if c.direction != d {
			return false
		}
		c.remaining--
		if c.remaining > 0 || fired != nil {
			return false
		}
		fired = c.fired
		return true
	})
	return fired
}
