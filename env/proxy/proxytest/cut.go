package proxytest

import "slices"

// direction is the way a chunk travels.
type direction int

const (
	request direction = iota // from the client to the server
	reply                    // from the server to the client
)

// cut is a fault that will happen at a certain chunk.
type cut struct {
	direction direction
	remaining int // chunks until the fault; the last one is lost
	fired     chan struct{}
}

// CutReply loses the n-th reply from now, counted over all connections, and
// closes both sides of that connection. The server executed the command; only
// the answer is lost. The returned channel is closed when that has happened. n
// below 1 counts as 1.
//
// A reply is what one read from the server returns. With one short command at a
// time, that is the command's reply. Replies that the server writes together,
// such as those of a pipeline, count as one. On a busy machine, so may replies
// that it writes shortly after each other. The cut waits until n replies have
// come, or until Mend.
func (p *Proxy) CutReply(n int) <-chan struct{} { return p.arm(reply, n) }

// CutRequest is like CutReply, but loses the n-th request before it reaches the
// server. The command is never executed, and the client cannot tell the
// difference.
func (p *Proxy) CutRequest(n int) <-chan struct{} { return p.arm(request, n) }

// Heal cancels the cuts that have not happened. Their channels stay open.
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

// count counts a chunk for every waiting cut of its direction. If a cut is due,
// count removes it and returns its channel. If two are due at once, the second
// waits for the next chunk.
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
