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

// Put marks a connection as idle, unless it was closed, as after a timeout. idle returns how many idle connections the
// pool has.
func (g *Growth) Put(idle func() int) {
	if g == nil || idle() <= len(g.idle) {
		return
	}
	select {
	case g.idle <- struct{}{}:
	default: // a caller has dialed just when another connection became idle
	}
}

// dialTurns is like handshakeTurns, but by address, and for the dials themselves.
var dialTurns sync.Map

// maxDialTurn is for how long a dial keeps the next one waiting. A dial to a host that has died takes seconds to fail,
// and must not keep us from finding its successor at the same address.
const maxDialTurn = 100 * time.Millisecond

// OneAtATime returns a dial function that begins a connection to an address only when the one before has been opened,
// or has taken 100 ms.
//
// A Growth is not enough while a server stalls. Every caller whose command has timed out then dials again for its
// rollback, and the server would have to do all those handshakes at once when it resumes.
func OneAtATime(dial connlimit.DialFunc) connlimit.DialFunc {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		entry, _ := dialTurns.LoadOrStore(addr, make(chan struct{}, 1))
		turn := entry.(chan struct{})
		select {
		case turn <- struct{}{}:
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
		endTurn := sync.OnceFunc(func() { <-turn })
		defer time.AfterFunc(maxDialTurn, endTurn).Stop()
		defer endTurn()
		return dial(ctx, network, addr)
	}
}
