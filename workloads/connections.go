package workloads

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"lockcost/env"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// The maximum sizes of the pools. With more connections, their overhead would dominate the measurement.
const (
	redisPool   = 256
	redlockPool = 128 // for each server
	ledgerPool  = 128 // unless Settings.LedgerPool is set
)

// libraryPool is how many connections a lock library may open to one Redis. It is Redisson's
// connectionPoolSize.
const libraryPool = 64

// LockPoolSize returns Settings.LockPool for several clients that each run all the paths. The size is
// between need and want, and fits into the part of the budget that paths with their own pools leave
// free.
func LockPoolSize(budget env.Budget, paths []Path, clients, need, want int) (int, error) {
	redlocks, own := 0, 0
	for i, p := range paths {
		switch size, _ := strconv.Atoi(p.value("pool")); {
		case size > 0:
			own += size
		case p.client != nil && p.service == Redis && !slices.ContainsFunc(paths[:i], p.SharesClient):
			own += libraryPool
		case p.service == RedlockNodes:
			redlocks++
		}
	}
	pools := max(redlocks, 1)
	size, err := budget.Size(clients, own+pools*min(need, redisPool), own+pools*min(want, redisPool))
	if err != nil && own > 0 {
		err = fmt.Errorf("%w; or run fewer --paths: lock libraries and paths with pool= have their own pools of %d "+
			"connections in all", err, clients*own)
	}
	return (size - own) / pools, err
}

// sharesRedis reports whether the path can use Settings.Redis.
func (p Path) sharesRedis() bool {
	return p.client == nil && p.value("pool") == "" && slices.Contains(p.Services(), Redis)
}

// OpenRedis opens a pool for Settings.Redis with all its connections established. It returns
// nil if none of the paths would use it.
func OpenRedis(ctx context.Context, stack *env.Stack, s Settings, paths []Path) (*redis.Client, error) {
	if !slices.ContainsFunc(paths, Path.sharesRedis) {
		return nil, nil
	}
	return redis.OpenWarm(ctx, Path{}.config(stack.Redis, s))
}

// OpenLedger opens a pool to the ledger with all its connections established.
func OpenLedger(ctx context.Context, stack *env.Stack, s Settings, options ...ledger.Option) (*ledger.DB, error) {
	db, err := ledger.Open(ctx, stack.Ledger, s.Tables, min(s.Workers, cmp.Or(s.LedgerPool, ledgerPool)), options...)
	if err != nil {
		return nil, err
	}
	if err := db.Fill(ctx); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return db, nil
}

type connections struct {
	redis        *redis.Client
	redlockNodes redis.Quorum
	services     map[*lock.Service]lock.Client
	requests     *atomic.Int64 // counts the requests to these services
	db           *ledger.DB
}

// connect connects to the services. config is for Redis only.
func (c *connections) connect(ctx context.Context, stack *env.Stack, services []*lock.Service, config redis.Config,
	s Settings) (err error) {
	c.requests = new(atomic.Int64)
	count := func() { c.requests.Add(1) }
	c.services = map[*lock.Service]lock.Client{}
	for _, service := range services {
		switch service {
		case Redis:
			if c.redis == nil {
				c.redis, err = redis.OpenWarm(ctx, config)
			}
		case RedlockNodes:
			if len(stack.RedlockNodes) == 0 {
				return errors.New("no Redlock nodes: set --redlock host:port,…")
			}
			c.redlockNodes, err = redis.OpenQuorum(ctx, config, dialAddrs(stack, stack.RedlockNodes))
		default:
			access := stack.Services[service.Name]
			access.Addrs = dialAddrs(stack, access.Addrs)
			workers := min(s.Workers, cmp.Or(stack.Budgets[env.Kind(service.Name)].Connections, s.Workers))
			var client lock.Client
			if client, err = service.Open(ctx, access,
				lock.Options{Prefix: s.Prefix, TTL: s.TTL, Workers: workers, OnRequest: count}); err == nil {
				c.services[service] = client
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// dialAddrs maps server addresses to the addresses to dial, which may be proxies.
func dialAddrs(stack *env.Stack, addrs []string) []string {
	all := make([]string, len(addrs))
	for i, addr := range addrs {
		all[i] = stack.Redis.DialAddr(addr)
	}
	return all
}

func (c connections) redisClients() []*redis.Client {
	if c.redis == nil {
		return c.redlockNodes
	}
	return append([]*redis.Client{c.redis}, c.redlockNodes...)
}

// pooled is a client with a pool of connections. Each operation uses one of
// them, and waits if none is free.
type pooled interface {
	PoolSize() int
	PoolWait() time.Duration
}

// pools returns the lock clients that have a pool.
func (c connections) pools() (all []pooled) {
	for _, client := range c.redisClients() {
		all = append(all, client)
	}
	for _, client := range c.services {
		if p, ok := client.(pooled); ok {
			all = append(all, p)
		}
	}
	return all
}
