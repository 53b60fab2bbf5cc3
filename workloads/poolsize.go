package workloads

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"lockcost/env"
)

// The maximum pool sizes. With larger pools, the overhead of the connections would dominate the measurement.
const (
	maxRedisPool   = 256
	maxRedlockPool = 128 // to each server
	maxLedgerPool  = 1024
)

// DefaultLedgerPool is the size of a pool to the ledger if no Demand asks for another.
const DefaultLedgerPool = 128

// libraryPool is the number of connections that a lock library is assumed to open to one Redis. It is the default
// of Redisson's connectionPoolSize.
const libraryPool = 64

// Demand is the number of connections that a load requires in each pool to one kind of server.
type Demand struct {
	Need    int // with fewer, the pool and not the server would limit the load
	Want    int // enough to ride out a stall of the server too; 0 for the default
	Clients int // how many clients have such pools at the same time; 0 means 1
	// Paths lists the paths that each client runs. It matters only for Redis, where some paths have pools of their
	// own.
	Paths []Path `json:"-"`
}

// PoolSize returns the number of connections in the path's pool to one kind of server. The zero Path stands for
// the pool that several paths share.
//
// The size is the Want of that server's Demand, limited by the number of workers, by the maximum for that kind of
// server, and by the pool's share of the server's env.Budget. If that share is less than the Demand's Need, the
// error wraps env.ErrBudget. Lock libraries and paths with the option pool= have pools of a fixed size, which are
// subtracted from the budget before it is shared.
func (p Path) PoolSize(stack *env.Stack, s Settings, server env.Kind) (int, error) {
	demand := s.Demands[server]
	var most int
	switch {
	case server == env.KindLedger:
		most, demand.Want = maxLedgerPool, cmp.Or(demand.Want, DefaultLedgerPool)
	case server != env.KindRedis:
		most = s.Workers
	case p.fixedPool() > 0:
		return p.fixedPool(), nil
	case p.client != nil:
		return 1, nil // only for preflight checks: the library has its own pool
	case p.service == RedlockNodes:
		most = maxRedlockPool
	default:
		most = maxRedisPool
	}
	want := min(cmp.Or(demand.Want, most), most)
	need := min(demand.Need, want)
	clients := max(demand.Clients, 1)
	fixed, pools := countPools(demand.Paths)
	total, err := stack.Budgets[server].Size(clients, fixed+pools*need, fixed+pools*want)
	if err != nil && fixed > 0 {
		err = fmt.Errorf("%w; or run fewer --paths: lock libraries and paths with pool= have their own pools of %d "+
			"connections in all", err, clients*fixed)
	}
	if err != nil {
		return 0, err
	}
	return min((total-fixed)/pools, s.Workers), nil
}

// CheckDemands returns an error for each server that cannot spare the connections that its Demand needs.
func (s Settings) CheckDemands(stack *env.Stack) error {
	var errs []error
	for _, server := range slices.Sorted(maps.Keys(s.Demands)) {
		_, err := Path{}.PoolSize(stack, s, server)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// countPools counts the paths' connections to one Redis server. fixed is the total size of the pools that have a
// fixed size, and pools is the number of other pools.
func countPools(paths []Path) (fixed, pools int) {
	redlocks := 0
	for i, p := range paths {
		switch {
		case p.fixedPool() > 0:
			fixed += p.fixedPool()
		case p.client != nil && p.service == Redis && !slices.ContainsFunc(paths[:i], p.SharesClient):
			fixed += libraryPool
		case p.service == RedlockNodes:
			redlocks++
		}
	}
	return fixed, max(redlocks, 1)
}

// fixedPool returns the value of the option pool=, or 0.
func (p Path) fixedPool() int {
	size, _ := strconv.Atoi(p.value("pool")) // checked when the option was parsed
	return size
}
