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
	return openLedger(ctx, stack, s.Tables, size, options...)
}

func openLedger(ctx context.Context, stack *env.Stack, tables string, size int, options ...ledger.Option,
) (*ledger.DB, error) {
	if !stack.Owned {
		options = append(options, ledger.WithOtherClients())
	}
	db, err := ledger.Open(ctx, stack.Ledger, tables, size, options...)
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
	borrowed     bool // these two belong to Settings.Pools
	services     map[*lock.Service]lock.Client
	requests     *atomic.Int64 // counts the requests to these services
	db           *ledger.DB
}

// connect connects the path to the services.
func (c *connections) connect(ctx context.Context, stack *env.Stack, p Path, services []*lock.Service,
	s Settings) (err error) {
	c.requests, c.borrowed = new(atomic.Int64), s.Pools != nil
	c.services = map[*lock.Service]lock.Client{}
	for _, service := range services {
		switch service {
		case Redis:
			var clients redis.Quorum
			if clients, err = p.openClients(ctx, stack, service, s); err == nil {
				c.redis = clients[0]
			}
		case RedlockNodes:
			if len(stack.RedlockNodes) == 0 {
				return errors.New("no Redlock nodes: set --redlock host:port,…")
			}
			c.redlockNodes, err = p.openClients(ctx, stack, service, s)
		default:
			err = c.openService(ctx, stack, service, s)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// WithStockTimeouts returns the path with a client that awaits each reply as go-redis does by default: for
// redis.StockReadTimeout, even if the caller's deadline is earlier. Settings.Pools and lock libraries ignore it.
//
// A client that gives up sooner dials again each time. That fills the accept queue of a hung server within seconds, and
// the dials of all its clients then hang too, until well after a failover.
func (p Path) WithStockTimeouts() Path {
	p.stockTimeouts = true
	return p
}

// openClients returns the path's client of Redis, or those of the Redlock nodes. Without s.Pools, they are new and have
// all their connections open.
func (p Path) openClients(ctx context.Context, stack *env.Stack, service *lock.Service, s Settings,
) (redis.Quorum, error) {
	if s.Pools != nil {
		return s.Pools.clients(ctx, stack, p, service, s)
	}
	config, err := p.redisConfig(stack, s)
	if err != nil {
		return nil, err
	}
	if p.stockTimeouts {
		config.ReadTimeout, config.MinReplyTime = max(config.ReadTimeout, redis.StockReadTimeout), redis.StockReadTimeout
	}
	clients, err := newClients(stack, service, config)
	if err != nil {
		return nil, err
	}
	if err := warmUpClients(ctx, clients, clients[0].PoolSize()); err != nil {
		return nil, errors.Join(err, clients.Close())
	}
	return clients, nil
}

func newClients(stack *env.Stack, service *lock.Service, config redis.Config) (redis.Quorum, error) {
	if service == RedlockNodes {
		return redis.NewQuorum(config, dialAddrs(stack, stack.RedlockNodes))
	}
	client, err := redis.New(config)
	return redis.Quorum{client}, err
}

// warmUpClients opens some connections of each client. Of several nodes, a minority may be down.
func warmUpClients(ctx context.Context, clients redis.Quorum, connections int) error {
	if len(clients) == 1 {
		return clients[0].WarmUp(ctx, connections)
	}
	return clients.Do(ctx, func(c *redis.Client) error { return c.WarmUp(ctx, connections) })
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
	options := lock.Options{Prefix: s.Prefix, TTL: s.TTL, Workers: workers, Owned: stack.Owned, OnRequest: count}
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
