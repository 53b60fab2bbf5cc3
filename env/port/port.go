// Package port finds unused TCP ports on the loopback interface.
package port

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
)

// Both ranges lie below Linux's ephemeral ports. Otherwise an outgoing connection could occupy the port on which a
// killed process must restart.
var (
	// Servers is the range for Redis, the ledger and the other servers that lockcost starts.
	Servers = newRange(20000, 31999)
	// Services is the range for the instances of a user's service. Such a port stays unused for as long as an instance
	// takes to start, so the servers of another lockcost process must not pick it.
	Services = newRange(12000, 19999)
)

// Range is a range of ports. It is safe for concurrent use.
type Range struct {
	first, last int
	order       func() []int // random, so that concurrent processes rarely collide
	taken       atomic.Uint64
}

func newRange(first, last int) *Range {
	return &Range{first: first, last: last, order: sync.OnceValue(func() []int { return rand.Perm(last - first + 1) })}
}

// Free returns the decimal number of a port on which nothing listens. It goes through the whole range before it returns
// a port again, because clients may still be connecting to the port of a killed server.
func (r *Range) Free() (string, error) {
	const attempts = 100
	order := r.order()
	for range attempts {
		port := strconv.Itoa(r.first + order[r.taken.Add(1)%uint64(len(order))])
		if l, err := net.Listen("tcp4", "127.0.0.1:"+port); err == nil {
			return port, l.Close()
		}
	}
	return "", fmt.Errorf("no free port among %d tried from %d to %d", attempts, r.first, r.last)
}
