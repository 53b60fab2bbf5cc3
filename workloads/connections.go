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

type connections struct {
	redis        *redis.Client
	redlockNodes redis.Quorum
	services     map[*lock.Service]lock.Client
	requests     *atomic.Int64 // to these services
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
			c.redis, err = redis.OpenWarm(ctx, config)
		case RedlockNodes:
			if len(stack.RedlockNodes) == 0 {
				return errors.New("no Redlock nodes: set --redlock host:port,…")
			}
			c.redlockNodes, err = redis.OpenQuorum(ctx, config, dialAddrs(stack, stack.RedlockNodes))
		default:
			access := stack.Services[service.Name]
			access.Addrs = dialAddrs(stack, access.Addrs)
			var client lock.Client
			if client, err = service.Open(ctx, access,
				lock.Options{Prefix: s.Prefix, TTL: s.TTL, Workers: s.Workers, OnRequest: count}); err == nil {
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
