package pool

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"lockcost/env/connlimit"
)

// handshakeTurns maps the name of a server to a channel that is full during a handshake with it. All pools share it,
// because they all take the same server's time.
var handshakeTurns sync.Map

// A Growth lets a pool open one connection at a time, while its other callers wait for whichever becomes idle first.
//
// A TLS handshake takes a millisecond of Redis's only thread. If every caller dialed during a short pause, their
// handshakes would prolong it, and make yet more callers dial.
//
// A nil Growth lets every caller through.
type Growth struct {
	idle chan struct{} // has an element for each connection that was opened and is not in use
	turn chan struct{}
}

// NewGrowth returns the Growth of an empty pool of at most size connections to the named server.
func NewGrowth(server string, size int) *Growth {
	turn, _ := handshakeTurns.LoadOrStore(server, make(chan struct{}, 1))
	return &Growth{idle: make(chan struct{}, size), turn: turn.(chan struct{})}
}

// Take waits for an idle connection, or for the turn to call dial, which adds one to the pool. The caller must hold a
// slot of the pool's Semaphore, and must call Put unless there is an error. That wraps ErrTimeout.
func (g *Growth) Take(ctx context.Context, dial func()) error {
	if g == nil {
		return nil
	}
	select {
	case <-g.idle:
		return nil
	default:
	}
	select {
	case <-g.idle:
	case g.turn <- struct{}{}:
		dial()
		<-g.turn
	case <-ctx.Done():
		return fmt.Errorf("%w (a handshake has not ended): %w", ErrTimeout, context.Cause(ctx))
	}
	return nil
}

// Put marks a connection as idle. It still counts if it was closed after a timeout, so that a distant pool need not
// grow again one connection at a time. LimitDials keeps the callers that replace such connections apart.
func (g *Growth) Put() {
	if g == nil {
		return
	}
	select {
	case g.idle <- struct{}{}:
	default: // a caller has dialed just when another connection became idle
	}
}

// slotsByAddr maps an address to a channel with an element for each dial that holds a slot.
var slotsByAddr sync.Map

const (
	maxDials = 8
	// minDialSlot leaves a near Redis time for its other clients. It accepts connections for as long as they keep coming.
	minDialSlot = 40 * time.Millisecond
	// maxDialSlot keeps a dial to a host that has died from delaying those to a new primary at the same address.
	maxDialSlot = time.Second
)

// LimitDials returns a dial function that waits for one of 8 slots before it dials an address. A dial holds its slot
// until it ends, but for at most a second, and for at least 40 ms if it succeeds.
//
// When a server stalls, every caller whose command has timed out dials again. With TLS, the server would have to do all
// those handshakes at once when it resumes.
func LimitDials(dial connlimit.DialFunc) connlimit.DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		entry, _ := slotsByAddr.LoadOrStore(addr, make(chan struct{}, maxDials))
		slots := entry.(chan struct{})
		select {
		case slots <- struct{}{}:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		start, end := time.Now(), time.AfterFunc(maxDialSlot, func() { <-slots })
		conn, err := dial(ctx, network, addr)
		switch {
		case !end.Stop(): // the slot is free already
		case err != nil: // dials would otherwise queue for a server that has crashed
			<-slots
		default:
			end.Reset(minDialSlot - time.Since(start))
		}
		return conn, err
	}
}
