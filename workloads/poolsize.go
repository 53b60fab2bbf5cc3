package workloads

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockcost/env"
)

// A pool exceeds these sizes only if the load needs that. Otherwise the overhead of spare connections would dominate
// the measurement.
const (
	maxRedisPool   = 256
	maxRedlockPool = 128 // to each server
	maxLedgerPool  = 1024
)

// defaultLedgerPool is the size of a pool to the ledger if no Demand asks for another.
const defaultLedgerPool = 128

// libraryPool is the number of connections that a lock library is assumed to open to one Redis. It is the default
// of Redisson's connectionPoolSize.
const libraryPool = 64

// Demand is the number of connections that a load requires in each pool to one kind of server.
type Demand struct {
	Need    int // with fewer, the pool and not the server would limit the load
	Want    int // enough to ride out a stall of the server too; 0 for the default
	Clients int // how many clients have such pools at the same time; 0 means 1
	// Paths lists the paths that each client runs. It matters only for Redis, where each path has its own pool, unless
	// it borrows one from Settings.Pools.
	Paths []Path `json:"-"`
	// WaitNeed and WaitWant, unless they are 0, replace Need and Want for a path that waits for replicas.
	WaitNeed, WaitWant int
	// Combined lets the paths that wait for replicas borrow the same pools as the others, which saves connections.
	Combined bool
}

// PoolSize returns the number of connections in the path's pool to one kind of server. The zero Path stands for
// any path without special needs.
//
// The size is the Want of that server's Demand, limited by the number of workers. If the server's env.Budget is too
// small for that, each pool gets its Need and the same fraction of the rest. If it is too small for the Needs, the
// error wraps env.ErrBudget. Lock libraries and paths with the option pool= have pools of a fixed size.
func (p Path) PoolSize(stack *env.Stack, s Settings, server env.Kind) (int, error) {
	need, want := p.poolRange(s, server)
	if server == env.KindRedis && (p.FixedPool(s) > 0 || p.client != nil) {
		return want, nil
	}
	if s.Demands == nil && want == 1 {
		return 1, nil // a cleanup must work even on a server that is almost full
	}
	clients := max(s.Demands[server].Clients, 1)
	fixed, needs, wants := s.countPools(server)
	if fixed+wants == 0 {
		needs, wants = need, want
	}
	if len(stack.Redis.Sentinels) > 0 || stack.Redis.IsCluster() {
		// Each instance has one more connection: for the slot map, or to subscribe to a Sentinel, which has the same
		// budget as Redis.
		for _, path := range s.poolOwners(server) {
			needs, wants = needs+path.instances(s)-1, wants+path.instances(s)-1
		}
	}
	total, err := stack.Budgets[server].Size(clients, fixed+needs, fixed+wants)
	switch {
	case err != nil && fixed > 0 && s.Pool == SharedPool:
		return 0, fmt.Errorf("%w; or lower --instances%s: the instances have %d connections in all",
			err, s.smallerPools(server), fixed)
	case err != nil && fixed > 0 && s.Pool > 0:
		return 0, fmt.Errorf("%w; or lower --instances or --pool: their pools have %d connections in all", err, fixed)
	case err != nil && fixed > 0:
		return 0, fmt.Errorf("%w; or run fewer --paths: lock libraries and paths with pool= have their own pools of %d "+
			"connections in all", err, clients*fixed)
	case err != nil:
		return 0, err
	case total == fixed+wants:
		return want, nil
	}
	return need + (want-need)*(total-fixed-needs)/(wants-needs), nil
}

// smallerPools advises how to shrink the pools that paths have in place of a shared connection, or returns "" if there
// are none. It names those very paths, because a sweep adds each of them unless the user has listed it.
func (s Settings) smallerPools(server env.Kind) string {
	var labels []string
	for _, p := range s.Demands[server].Paths {
		if label := p.with(poolOption, "N").Label(); p.FixedPool(s) > 1 && !slices.Contains(labels, label) {
			labels = append(labels, label)
		}
	}
	if labels == nil {
		return ""
	}
	return ", or list " + strings.Join(labels, ",") + " in --paths with a small N"
}

// poolRange returns the smallest and the largest size of the path's pool, whatever the budget.
func (p Path) poolRange(s Settings, server env.Kind) (need, want int) {
	d := s.Demands[server]
	need, want = d.Need, d.Want
	most := maxRedisPool
	switch {
	case server == env.KindLedger:
		most, want = maxLedgerPool, cmp.Or(want, defaultLedgerPool)
	case server != env.KindRedis:
		most = s.Workers
	case p.FixedPool(s) > 0:
		return p.FixedPool(s), p.FixedPool(s)
	case p.client != nil:
		return 1, 1 // only for preflight checks: the library has its own pool
	case p.service == RedlockNodes:
		most = maxRedlockPool
	}
	if server == env.KindRedis {
		need, want = p.demand(s)
	}
	want = min(max(min(cmp.Or(want, most), most), need), s.Workers)
	return min(max(need, 1), want), want
}

// demand returns how many connections to Redis each instance of the path needs and wants.
func (p Path) demand(s Settings) (need, want int) {
	d := s.Demands[env.KindRedis]
	need, want = d.Need, d.Want
	// Pools that are swapped must be alike.
	swaps := s.Pools != nil && slices.ContainsFunc(d.Paths, func(other Path) bool {
		kind := p.poolKind(s)
		kind.waits = true
		return other.poolKind(s) == kind
	})
	if p.waitsForReplicas || d.Combined || swaps {
		need, want = cmp.Or(d.WaitNeed, need), cmp.Or(d.WaitWant, want)
	}
	if n := p.instances(s); n > 1 {
		const spare = 3 // by chance, an instance gets more than its share
		return need/n + spare, want/n + spare
	}
	return need, want
}

// poolOwners returns the Paths of a server's Demand, without those that borrow the pools of an earlier one.
func (s Settings) poolOwners(server env.Kind) (owners []Path) {
	for _, p := range s.Demands[server].Paths {
		lends := func(owner Path) bool { return owner.usesRedis() && owner.poolKind(s) == p.poolKind(s) }
		if s.Pools == nil || p.client != nil || !slices.ContainsFunc(owners, lends) {
			owners = append(owners, p)
		}
	}
	return owners
}

// countPools adds up the pools of the Paths of a server's Demand. fixed is the total size of those that have a fixed
// size, and needs and wants are the totals of the others.
func (s Settings) countPools(server env.Kind) (fixed, needs, wants int) {
	paths := s.poolOwners(server)
	for i, p := range paths {
		switch {
		case p.FixedPool(s) > 0:
			fixed += p.instances(s) * p.FixedPool(s)
		case p.client != nil && p.service == Redis && !slices.ContainsFunc(paths[:i], p.SharesClient):
			fixed += libraryPool
		case p.usesRedis():
			need, want := p.poolRange(s, server)
			needs, wants = needs+p.instances(s)*need, wants+p.instances(s)*want
		}
	}
	return fixed, needs, wants
}

// CheckDemands returns an error for each server that cannot spare the connections that its Demand needs, or one if
// this process cannot open so many files. The errors wrap env.ErrBudget.
func (s Settings) CheckDemands(stack *env.Stack) error {
	var errs []error
	for _, server := range slices.Sorted(maps.Keys(s.Demands)) {
		_, err := Path{}.PoolSize(stack, s, server)
		errs = append(errs, err)
	}
	return cmp.Or(errors.Join(errs...), env.CheckOpenFiles(s.openFiles(stack)))
}

// openFiles returns the number of file descriptors of the pools to Redis and to the ledger.
func (s Settings) openFiles(stack *env.Stack) (n int) {
	files := func(p Path, server env.Kind, rtt time.Duration) int {
		size, _ := p.PoolSize(stack, s, server) // the caller reports the error
		size *= p.instances(s)
		if rtt > 0 {
			return 2 * size // each connection has a timer
		}
		return size
	}
	for _, p := range s.poolOwners(env.KindRedis) {
		if slices.Contains(p.Services(), Redis) {
			n += len(stack.Redis.AllShards()) * files(p, env.KindRedis, s.RedisRTT)
		}
		if p.service == RedlockNodes {
			n += len(stack.RedlockNodes) * files(p, env.KindRedis, s.RedisRTT)
		}
	}
	if s.Ledger {
		n += files(Path{}, env.KindLedger, s.LedgerRTT)
	}
	return n
}

// HasPool reports whether lockcost manages the pool through which the path takes its locks.
func (p Path) HasPool() bool {
	return slices.ContainsFunc(p.options, func(o option) bool { return o.name == poolOption.name })
}

// OwnsConnections reports whether the path has a lock whose client manages its connections by itself.
func (p Path) OwnsConnections() bool { return !p.Control && p.service != nil && !p.HasPool() }

// givenPool returns the size that the user has given to the pool of each instance, SharedPool, or 0.
func (p Path) givenPool(s Settings) int {
	if !p.HasPool() {
		return 0
	}
	size, _ := ParsePool(p.value(poolOption.name)) // checked when the option was parsed
	return cmp.Or(size, s.Pool)
}

// FixedPool returns the number of connections that the user has given to each instance, or 0.
func (p Path) FixedPool(s Settings) int {
	if p.SharesConnection(s) {
		return 1
	}
	return p.givenPool(s)
}

// SharesConnection reports whether all callers in an instance use one connection at the same time.
func (p Path) SharesConnection(s Settings) bool { return p.givenPool(s) == SharedPool }

// BlocksConnection reports whether the path waits for replicas on a shared connection, which holds up all its callers.
func (p Path) BlocksConnection(s Settings) bool { return p.waitsForReplicas && p.SharesConnection(s) }

// WithPool returns a path that has a shared connection with a pool in its place. It sends WAIT as it did before.
func (p Path) WithPool(s Settings, size int) Path {
	return p.with(poolOption, FormatPool(size)).WithRoundTrips(s, p.AcquireRoundTrips(s))
}

// SameButForConnections reports whether two paths differ at most in their pools and in how they send WAIT.
func (p Path) SameButForConnections(other Path) bool {
	label := func(p Path) string {
		p.chosen = p.Options()
		delete(p.chosen, poolOption.name)
		delete(p.chosen, roundTripsOption.name)
		return p.Label()
	}
	return label(p) == label(other)
}
