package env

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/env/database"
)

// Budget is the number of connections that lockcost's pools may open to a user's server. The zero
// Budget has no limit, and is used for servers that lockcost started.
type Budget struct {
	Connections int           // 0 for no limit
	Reason      string        // the limit, and how to raise it
	RTT         time.Duration // round-trip time to the server
}

// NewBudget returns the budget for a server with the connection limit l. By default that is a third of the free
// connections, which leaves room even if one PostgreSQL is both the lock service and the ledger.
//
// If allowed (the value of --max-connections) is not 0, the budget is that number instead. It is lowered if
// necessary to leave a fifth of the free connections unused, plus those that lockcost opens outside its pools.
func NewBudget(server string, l database.Limit, allowed int) Budget {
	const unpooled = 4
	free := l.Max - l.Used
	most := max(free*4/5-unpooled, free/3, 1)
	if l.Name == "" || allowed > 0 && allowed <= most {
		return Budget{Connections: allowed, Reason: fmt.Sprintf("--max-connections is %d; raise it", allowed)}
	}
	reason := fmt.Sprintf("%s has %s %d, with %d in use; raise that limit", server, l.Name, l.Max, l.Used)
	if allowed > 0 {
		return Budget{Connections: most, Reason: reason}
	}
	return Budget{Connections: max(free/3, 1),
		Reason: reason + ", or use --max-connections to take more than a third of the free connections"}
}

// Merge returns a budget that suits both b's server and o's. It has the lower connection limit and the longer RTT.
func (b Budget) Merge(o Budget) Budget {
	o.RTT = max(b.RTT, o.RTT)
	if b.Connections > 0 && b.Connections <= cmp.Or(o.Connections, b.Connections) {
		o.Connections, o.Reason = b.Connections, b.Reason
	}
	return o
}

// ErrBudget means that a load needs more connections than its Budget has.
var ErrBudget = errors.New("too few connections")

// Size divides the budget among the given number of pools and returns the size of each, which is at most want. If
// the budget does not allow need connections per pool (or want, if that is less), the error wraps ErrBudget.
func (b Budget) Size(pools, need, want int) (int, error) {
	if b.Connections == 0 {
		return want, nil
	}
	need = pools * min(need, want)
	if need > b.Connections {
		return 0, fmt.Errorf("%w: the load needs %d and may open %d: %s", ErrBudget, need, b.Connections, b.Reason)
	}
	return min(want, b.Connections/pools), nil
}

// MinRTT returns the shortest of a few pings, or 0 if one fails.
func MinRTT(ping func() error) time.Duration {
	rtts := make([]time.Duration, 4)
	for i := range rtts {
		start := time.Now()
		if ping() != nil {
			return 0
		}
		rtts[i] = time.Since(start)
	}
	return slices.Min(rtts)
}
