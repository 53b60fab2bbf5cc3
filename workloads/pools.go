package workloads

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"lockcost/env"
	"lockcost/workloads/ledger"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/redis"
	"lockcost/workloads/pool"
)

// Pools keeps the connections to Redis and to the ledger open between sessions, as a service does between requests.
// Paths whose pools would be alike use the same ones. The zero Pools is ready to use. It is not safe for concurrent
// use.
type Pools struct {
	// Swapped makes the paths that wait for replicas and the others use each other's pools, if those are alike. Behind a
	// load balancer, connections can have different RTTs. Swapping between rounds keeps that out of the cost of WAIT.
	Swapped bool

	configs map[poolKind]redis.Config
	redis   map[poolID]redis.Quorum // a single client, except for Redlock

	ledger    *ledger.DB
	ledgerRTT time.Duration
	// ledgerServed is the size of the largest pool that the ledger has served, and ledgerFull says that it has
	// refused a larger one.
	ledgerServed int
	ledgerFull   bool
}

// A poolKind has all that keeps two paths from using the same pools.
type poolKind struct {
	given, instances int // see Path.givenPool
	redlock, library bool
	// A WAIT that hangs must not take the connections of a path that does not wait. One that blocks a shared connection
	// never runs beside another path.
	waits bool
}

type poolID struct {
	poolKind
	service  *lock.Service
	instance int
}

func (p Path) poolKind(s Settings) poolKind {
	return poolKind{
		given: p.givenPool(s), instances: p.instances(s), redlock: p.service == RedlockNodes, library: p.client != nil,
		waits: p.waitsForReplicas && p.client == nil && !p.SharesConnection(s) && !s.Demands[env.KindRedis].Combined,
	}
}

// usesRedis reports whether the path has a pool to the replicated Redis or to the nodes of Redlock.
func (p Path) usesRedis() bool {
	return p.service == RedlockNodes || slices.Contains(p.Services(), Redis)
}

// Resize prepares the pools to Redis for the Paths of s.Demands, of which the next sessions must be some. If any pool
// is too small or on another network, it closes those that differ from what is needed, so that all fit into the budget.
// No session may be open.
func (p *Pools) Resize(stack *env.Stack, s Settings) error {
	wanted := map[poolKind]redis.Config{}
	for _, path := range s.Demands[env.KindRedis].Paths {
		config, err := path.redisConfig(stack, s)
		if err != nil {
			return err
		}
		config.MinReplyTime = (min(s.WaitTimeout, s.OpTimeout) + s.OpTimeout) / 2
		config.FIFO = true // or one connection's RTT would decide a percentile
		config.LimitDials = config.TLS != nil
		wanted[path.poolKind(s)] = config
	}
	if maps.EqualFunc(p.configs, wanted, suffices) {
		return nil
	}
	for id, clients := range p.redis {
		if has, wants := p.configs[id.poolKind], wanted[id.poolKind]; !suffices(has, wants) || has.PoolSize > wants.PoolSize {
			_ = clients.Close() // fails only for a connection that was already broken
			delete(p.redis, id)
		}
	}
	p.configs = wanted
	return nil
}

func suffices(has, wants redis.Config) bool {
	return has.PoolSize >= wants.PoolSize && has.RTT == wants.RTT && has.ReadTimeout == wants.ReadTimeout &&
		maps.Equal(has.NATMap, wants.NATMap)
}

// clients returns one instance's clients of Redis or of the Redlock nodes. As many of their connections are open as a
// service has under this load, and they dial the others when they need them.
func (p *Pools) clients(ctx context.Context, stack *env.Stack, path Path, service *lock.Service, s Settings,
) (redis.Quorum, error) {
	id := poolID{path.poolKind(s), service, s.instance}
	other := id
	other.waits = !id.waits
	if p.Swapped && p.configs[other.poolKind].PoolSize == p.configs[id.poolKind].PoolSize {
		id = other
	}
	if p.redis == nil {
		p.redis = map[poolID]redis.Quorum{}
	}
	if p.redis[id] == nil {
		clients, err := newClients(stack, service, p.configs[id.poolKind])
		if err != nil {
			return nil, err
		}
		p.redis[id] = clients
	}
	need, _ := path.demand(s)
	return p.redis[id], warmUpClients(ctx, p.redis[id], need)
}

// Ledger returns the pool to the ledger, with all its connections open. The options apply if it has to open a new one.
// If the pool cannot grow because of a limit that the user's ledger does not report, it goes back to the size that has
// worked, and from then on exceeds that only as far as the load needs.
func (p *Pools) Ledger(ctx context.Context, stack *env.Stack, s Settings, options ...ledger.Option,
) (*ledger.DB, error) {
	size, err := Path{}.PoolSize(stack, s, env.KindLedger)
	if err != nil {
		return nil, err
	}
	need, _ := Path{}.poolRange(s, env.KindLedger)
	modest := min(size, max(need, p.ledgerServed))
	if p.ledgerFull {
		size = modest
	}
	if p.ledger != nil {
		// On lockcost's own servers, a larger pool would let a short stall turn into an overload.
		if has := p.ledger.PoolSize(); p.ledgerRTT == s.LedgerRTT && (has == size || has > size && !stack.Owned) {
			return p.ledger, p.ledger.Fill(ctx)
		}
		p.ledger.Close()
	}
	p.ledger, err = openLedger(ctx, stack, s.Tables, size, append(options, ledger.WithRTT(s.LedgerRTT))...)
	p.ledgerRTT = s.LedgerRTT
	if err == nil {
		p.ledgerServed = max(p.ledgerServed, size)
	} else if errors.Is(err, pool.ErrLimit) && !stack.Owned && p.ledgerServed > 0 && modest < size {
		p.ledgerFull = true
		return p.Ledger(ctx, stack, s, options...)
	}
	return p.ledger, err
}

// Close closes all connections. The Pools can be used again.
func (p *Pools) Close() {
	for _, clients := range p.redis {
		_ = clients.Close() // fails only for a connection that was already broken
	}
	if p.ledger != nil {
		p.ledger.Close()
	}
	*p = Pools{Swapped: p.Swapped, ledgerServed: p.ledgerServed, ledgerFull: p.ledgerFull}
}
