package workloads

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"lockcost/env"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
)

// OpenLedger opens a pool to the ledger with all its connections established.
func OpenLedger(ctx context.Context, stack *env.Stack, s Settings, options ...ledger.Option) (*ledger.DB, error) {
	size, err := Path{}.PoolSize(stack, s, env.KindLedger)
	if err != nil {
		return nil, err
	}
	db, err := ledger.Open(ctx, stack.Ledger, s.Tables, size, options...)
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

// connect connects the path to the services.
func (c *connections) connect(ctx context.Context, stack *env.Stack, p Path, services []*lock.Service,
	s Settings) error {
	config, err := p.redisConfig(stack, s)
	if err != nil {
		return err
	}
	c.requests = new(atomic.Int64)
	c.services = map[*lock.Service]lock.Client{}
	for _, service := range services {
		switch service {
		case Redis:
			c.redis, err = redis.OpenWarm(ctx, config)
		case RedlockNodes:
			if len(stack.RedlockNodes) == 0 {
				return errors.New("no Redlock nodes: set --redlock host:port,…")
			}
			c.redlockNodes, err = redis.OpenQuorum(ctx, config, dialAddrs(stack, stack.RedlockNodes))
		default:
			err = c.openService(ctx, stack, service, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// openService connects to a lock service other than Redis.
func (c *connections) openService(ctx context.Context, stack *env.Stack, service *lock.Service, s Settings) error {
	workers, err := Path{}.PoolSize(stack, s, env.Kind(service.Name))
	if err != nil {
		return err
	}
	access := stack.Services[service.Name]
	access.Addrs = dialAddrs(stack, access.Addrs)
	count := func() { c.requests.Add(1) }
	options := lock.Options{Prefix: s.Prefix, TTL: s.TTL, Workers: workers, OnRequest: count}
	client, err := service.Open(ctx, access, options)
	if err != nil {
		return err
	}
	c.services[service] = client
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
