package env

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"syscall"
	"time"

	"lockcost/env/connlimit"
	"lockcost/env/database"
)

// Budget is the number of connections that lockcost may open to a server. The zero Budget has no limit, and is used for
// the lock servers that lockcost started.
type Budget struct {
	Connections int           // 0 for no limit
	Reason      string        // the limit, and how to raise it
	Ceiling     int           // how far --max-connections could raise Connections; 0 if it is set already
	RTT         time.Duration // round-trip time to the server
	// Limiter enforces Connections on each server of the kind, also for connections that lockcost has given up.
	Limiter *connlimit.Limiter `json:"-"`
}

// unpooled is the part of a Budget that the pools leave for monitors, audits and the like.
const unpooled = 4

// NewBudget returns the budget for a server with the connection limit l. By default that is a third of the free
// connections.
//
// If allowed (the value of --max-connections) is not 0, the budget is that number instead. It is lowered if
// necessary to leave a fifth of the free connections unused.
func NewBudget(server string, l database.Limit, allowed int) Budget {
	free := l.Max - l.Used
	most := max(free*4/5, free/3, 1)
	if l.Name == "" || allowed > 0 && allowed < most {
		return Budget{Connections: allowed, Reason: fmt.Sprintf("--max-connections is %d; raise it", allowed)}
	}
	reason := fmt.Sprintf("%s has %s %d, with %d in use; raise that limit", server, l.Name, l.Max, l.Used)
	if allowed > 0 {
		return Budget{Connections: most, Reason: reason}
	}
	return Budget{Connections: max(free/3, 1), Reason: reason, Ceiling: most}
}

// Merge returns a budget that suits both b's server and o's. It has the lower connection limit and the longer RTT.
func (b Budget) Merge(o Budget) Budget {
	o.RTT = max(b.RTT, o.RTT)
	if b.Connections > 0 && b.Connections <= cmp.Or(o.Connections, b.Connections) {
		o.Connections, o.Reason, o.Ceiling = b.Connections, b.Reason, b.Ceiling
	}
	return o
}

// Split returns one of n equal parts of b. users says who gets them, such as "drivers".
func (b Budget) Split(n int, users string) Budget {
	if n > 1 && b.Connections > 0 {
		b.Reason = fmt.Sprintf("%d %s share %d, because %s", n, users, b.Connections, b.Reason)
		b.Connections, b.Ceiling = max(b.Connections/n, 1), b.Ceiling/n
	}
	return b
}

// ErrBudget means that a load needs more connections than its Budget has, or than this process can open.
var ErrBudget = errors.New("too few connections")

// Size divides the budget among the given number of pools and returns the size of each, which is at most want. If
// the budget does not allow need connections per pool (or want, if that is less), the error wraps ErrBudget.
func (b Budget) Size(pools, need, want int) (int, error) {
	if b.Connections == 0 {
		return want, nil
	}
	need = unpooled + pools*min(need, want)
	if need > b.Connections {
		reason := b.Reason
		if need <= b.Ceiling {
			reason += ", or use --max-connections to take more than a third of the free connections"
		}
		return 0, fmt.Errorf("%w: the load needs %d and may open %d: %s", ErrBudget, need, b.Connections, reason)
	}
	return min(want, (b.Connections-unpooled)/pools), nil
}

// reservedFiles are those that every run needs: logs, pipes, timers, and connections outside the pools.
const reservedFiles = 128

// FreeFiles returns how many files this process may open for a load, in addition to those that every run needs.
func FreeFiles() int {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return math.MaxInt32
	}
	return int(min(limit.Cur, math.MaxInt32)) - reservedFiles
}

// CheckOpenFiles returns an error that wraps ErrBudget if n is more than FreeFiles.
func CheckOpenFiles(n int) error {
	if free := FreeFiles(); n > free {
		return fmt.Errorf("%w: this machine limits lockcost to %d open files, and it needs at least %d; raise ulimit -n",
			ErrBudget, free+reservedFiles, n+reservedFiles)
	}
	return nil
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
