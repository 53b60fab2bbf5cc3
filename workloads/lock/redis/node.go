package redis

import (
	"cmp"
	"context"
	"math"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"lockcost/env"
	"lockcost/workloads/pool"
)

// Defaults for Config.
const (
	defaultPoolSize       = 64
	defaultReadTimeout    = StockReadTimeout
	defaultDialTimeout    = 5 * time.Second
	defaultResolveTimeout = time.Second
)

// StockReadTimeout is for how long go-redis awaits a reply by default, whatever the deadline of its caller.
const StockReadTimeout = 5 * time.Second

// bufferBytes is the size of each connection's two buffers. With go-redis's
// default of 32 KiB, 4096 connections would need 256 MB. No reply here is that
// long.
const bufferBytes = 4 << 10

// Config holds a Client's addresses, credentials and limits.
type Config struct {
	// With Sentinels, Primary is ignored: each new connection asks them for the primary.
	env.Redis
	// Cluster lists one or more nodes of a Redis Cluster, from which the others are
	// discovered. It takes the place of Primary and Sentinels.
	Cluster []string
	// Owned means that lockcost has started the servers.
	Owned bool

	// PoolSize is the number of connections to each primary, and so limits the concurrent operations on it; 0 means
	// defaultPoolSize. Further callers wait, which the pool.Trace in their context records.
	PoolSize int
	// FIFO makes the open connections of a pool take turns. Otherwise a light load stays on one or two of them.
	FIFO bool
	// Shared makes all callers use one connection to each primary at the same time, instead of a pool. The pool then
	// serves only Check, Remove, Scan and the slot map of a cluster. Redlock does not support it.
	Shared bool
	// ReadTimeout limits the wait for a reply if the context does not end
	// earlier; 0 means defaultReadTimeout. It must be longer than WAIT's
	// timeout.
	ReadTimeout time.Duration
	// MinReplyTime is how long a command on a pooled connection may take even if its context ends sooner. Giving up on a
	// reply closes the connection. Under overload, callers get one just before their deadline, so each would dial anew.
	MinReplyTime time.Duration
	// LimitDials applies pool.LimitDials. It must not be set where the recovery from a failover is timed, because that
	// would include the wait for a slot.
	LimitDials bool
	// ResolveTimeout limits the rollback of an operation whose outcome is unknown; 0 means
	// defaultResolveTimeout. The rollback runs even if the operation's context is done.
	ResolveTimeout time.Duration
	// RTT is added to every round trip to a Redis server. It cannot be combined with TLS.
	RTT time.Duration

	dialTimeout time.Duration     // 0 means defaultDialTimeout
	roundTrips  *roundTripCounter // set by New
}

// node is a connection pool to one server.
type node struct {
	*redis.Client
	gate                  *pool.Semaphore
	growth                *pool.Growth // nil unless the pool uses TLS
	shared                *sharedConn  // nil unless Config.Shared is set
	name, user, keyPrefix string       // for error messages
	owned                 bool         // likewise

	unavailable env.Unavailable
}

func newNode(config Config, name string) *node {
	n := &node{
		gate:        pool.NewSemaphore(config.PoolSize),
		unavailable: config.Unavailable,
		name:        name,
		owned:       config.Owned,
		keyPrefix:   config.KeyPrefix,
		user:        cmp.Or(config.Username, "default"),
	}
	if config.Shared {
		n.gate, n.shared = pool.NewSemaphore(math.MaxInt32), &sharedConn{rtt: config.RTT, roundTrips: config.roundTrips}
		config.RTT = 0 // the dialer's would let only one request be under way
	} else if config.TLS != nil {
		n.growth = pool.NewGrowth(name, config.PoolSize)
	}
	if len(config.Cluster) > 0 {
		config.PoolSize++ // a reload of the slot map must not take a caller's connection
	}
	n.Client = config.Unavailable.Adapt(redis.NewUniversalClient(clientOptions(config)).(*redis.Client))
	n.AddHook(config.roundTrips)
	if n.shared != nil {
		n.shared.options = n.Options()
	}
	return n
}

// enter waits until a connection is free. Between enter and leave, a caller may use one. go-redis's own pool has the
// same size, so it makes only a redirected caller wait.
func (n *node) enter(ctx context.Context) error {
	if err := n.gate.Acquire(ctx); err != nil {
		return err
	}
	if err := n.growth.Take(ctx, func() { _ = ping(ctx, n.link(false)) }); err != nil { // the command reports an outage
		n.gate.Release()
		return err
	}
	return nil
}

func (n *node) leave() {
	n.growth.Put()
	n.gate.Release()
}

// Close closes all connections to the server.
func (n *node) Close() error {
	if n.shared != nil {
		n.shared.close()
	}
	return n.Client.Close()
}

// roundTripCounter is a redis.Hook that counts commands and pipelines.
type roundTripCounter struct{ atomic.Int64 }

func (*roundTripCounter) DialHook(next redis.DialHook) redis.DialHook { return next }

func (n *roundTripCounter) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		n.Add(1)
		return next(ctx, cmd)
	}
}

func (n *roundTripCounter) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		n.Add(1)
		return next(ctx, cmds)
	}
}

// clientOptions returns the go-redis options for config.
//
//   - MaxRetries -1: a retried SET NX would find the key that its first attempt
//     wrote, and report our own lock as held by another.
//   - ContextTimeoutEnabled: otherwise go-redis ignores a context's
//     deadline.
//   - No identity and no maintenance notifications: servers before 7.2 answer
//     them with errors on each new connection.
//   - RESP2: with RESP3 go-redis looks for push messages around each
//     command, and there are none.
func clientOptions(config Config) *redis.UniversalOptions {
	options := &redis.UniversalOptions{
		Addrs:                 []string{config.Primary},
		SentinelUsername:      config.SentinelUsername,
		SentinelPassword:      config.SentinelPassword,
		DB:                    config.DB,
		TLSConfig:             config.TLS,
		Protocol:              2,
		MaxRetries:            -1,
		ContextTimeoutEnabled: true,
		PoolSize:              config.PoolSize,
		PoolFIFO:              config.FIFO,
		ReadBufferSize:        bufferBytes,
		WriteBufferSize:       bufferBytes,
		ReadTimeout:           config.ReadTimeout,
		WriteTimeout:          config.ReadTimeout,
		DialTimeout:           config.dialTimeout,
		DialerRetries:         1,
		ConnMaxIdleTime:       -1,
		DisableIdentity:       true,
		MaintNotificationsConfig: &maintnotifications.Config{
			Mode: maintnotifications.ModeDisabled,
		},
	}
	options.CredentialsProviderContext = config.Credentials
	if len(config.Sentinels) > 0 {
		options.Addrs, options.MasterName = config.Sentinels, config.MasterName
	}
	dial := dialDelayed(config.Dialer(options.Simple()), config.RTT, config.Sentinels)
	if config.LimitDials {
		dial = pool.LimitDials(dial)
	}
	options.Dialer = deferDialErrors(dialMapped(dial, config.NATMap))
	return options
}
