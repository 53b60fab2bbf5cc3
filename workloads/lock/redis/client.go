// Package redis implements locks on a standalone Redis, behind Sentinel, or on Redis
// Cluster. Each algorithm has its own file; start with setnx.go.
package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"lockcost/env"
	"lockcost/workloads/pool"
)

// Defaults for Config.
const (
	DefaultPoolSize       = 64
	DefaultReadTimeout    = 5 * time.Second
	DefaultDialTimeout    = 5 * time.Second
	DefaultResolveTimeout = time.Second
)

// bufferBytes is the size of each connection's two buffers. With go-redis's
// default of 32 KiB, 4096 connections would need 256 MB. No reply here is that
// long.
const bufferBytes = 4 << 10

// Config holds a Client's addresses, credentials and limits.
type Config struct {
	// Primary is the host:port of the primary. With Sentinels it is ignored:
	// each new connection asks them for the primary.
	Primary    string
	Sentinels  []string // host:port
	MasterName string   // the Sentinels' name for the primary
	// Cluster lists one or more nodes of a Redis Cluster, from which the others are
	// discovered. It takes the place of Primary and Sentinels.
	Cluster []string
	// NATMap maps addresses of Redis servers to the addresses to dial instead.
	// Everything else uses the original addresses.
	NATMap map[string]string
	// Unavailable lists the optional commands that the client must not send.
	Unavailable env.Unavailable

	Username, Password                 string // for the data nodes
	SentinelUsername, SentinelPassword string // for the Sentinels
	DB                                 int
	TLS                                *tls.Config // for all connections; nil disables TLS

	// PoolSize limits concurrent operations, and is the number of connections to each
	// primary; 0 means DefaultPoolSize. Further callers wait, which the pool.Trace in their
	// context records.
	PoolSize int
	// ReadTimeout limits the wait for a reply if the context does not end
	// earlier; 0 means DefaultReadTimeout. It must be longer than WAIT's
	// timeout.
	ReadTimeout time.Duration
	// DialTimeout limits the opening of a connection; 0 means
	// DefaultDialTimeout.
	DialTimeout time.Duration
	// ResolveTimeout limits the rollback of an operation whose outcome is unknown; 0 means
	// DefaultResolveTimeout. The rollback runs even if the operation's context is done.
	ResolveTimeout time.Duration

	roundTrips *roundTripCounter // set by New
}

// Client is a connection pool that several lockers can share. It is safe for concurrent
// use.
type Client struct {
	router router
	gate   *pool.Semaphore
	name   string // the server, for error messages

	readTimeout    time.Duration
	resolveTimeout time.Duration

	roundTrips *roundTripCounter

	ownerPrefix string // random
	owners      atomic.Uint64
}

// go-redis logs every connection failure to stderr, thousands of lines in a failover. The
// returned errors carry the same information.
func init() { logging.Disable() }

// Open creates a client and checks that the server answers. Connections are
// opened when they are needed, or all at once by Fill.
func Open(ctx context.Context, config Config) (*Client, error) {
	return open(ctx, config, (*Client).Ping)
}

// OpenWarm is like Open, but also loads the lockers' scripts and opens all connections, so
// that none of this is measured.
func OpenWarm(ctx context.Context, config Config) (*Client, error) {
	return open(ctx, config, (*Client).warmUp)
}

func open(ctx context.Context, config Config, prepare func(*Client, context.Context) error) (*Client, error) {
	c, err := New(config)
	if err != nil {
		return nil, err
	}
	if err := prepare(c, ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

func (c *Client) warmUp(ctx context.Context) error {
	if err := c.Ping(ctx); err != nil {
		return err
	}
	if err := c.LoadScripts(ctx); err != nil {
		return err
	}
	return c.Fill(ctx)
}

// New creates a client without contacting the server, which may be down.
func New(config Config) (*Client, error) {
	if config.PoolSize < 0 || config.ReadTimeout < 0 || config.DialTimeout < 0 || config.ResolveTimeout < 0 {
		return nil, errors.New("lock client: negative pool size or timeout")
	}
	config.PoolSize = cmp.Or(config.PoolSize, DefaultPoolSize)
	config.ReadTimeout = cmp.Or(config.ReadTimeout, DefaultReadTimeout)
	config.DialTimeout = cmp.Or(config.DialTimeout, DefaultDialTimeout)
	config.roundTrips = new(roundTripCounter)
	c := &Client{
		roundTrips:     config.roundTrips,
		gate:           pool.NewSemaphore(config.PoolSize),
		name:           config.Primary,
		readTimeout:    config.ReadTimeout,
		resolveTimeout: cmp.Or(config.ResolveTimeout, DefaultResolveTimeout),
		ownerPrefix:    rand.Text()[:16] + "-",
	}
	switch {
	case len(config.Cluster) > 0 && (len(config.Sentinels) > 0 || config.DB != 0):
		return nil, errors.New("lock client: Redis Cluster has no Sentinels, and only database 0")
	case len(config.Cluster) > 0:
		c.name = "cluster " + config.Cluster[0]
		c.router = newCluster(config)
		return c, nil
	case len(config.Sentinels) > 0 && config.MasterName == "":
		return nil, errors.New("lock client: Sentinels require a master name")
	case len(config.Sentinels) > 0:
		c.name = fmt.Sprintf("primary of %s, from Sentinels %s", config.MasterName, strings.Join(config.Sentinels, ", "))
	case config.Primary == "":
		return nil, errors.New("lock client: no Redis address")
	}
	c.router = single{newNode(config, c.name)}
	return c, nil
}

// Ping discovers the primaries and checks that each one accepts the credentials.
func (c *Client) Ping(ctx context.Context) error {
	err := c.router.refresh(ctx)
	if err == nil {
		err = c.forEachPrimary(ctx, func(n *node, _ string) error { return ping(ctx, n) })
	}
	if err != nil {
		return classify(fmt.Errorf("cannot use redis at %s: %w", c.name, err))
	}
	return nil
}

// ping sends PING. NOPERM counts as success, because it proves that the login worked.
func ping(ctx context.Context, p processor) error {
	if err := p.Process(ctx, redis.NewCmd(ctx, "ping")); !redis.IsPermissionError(err) {
		return err
	}
	return nil
}

// forEachPrimary calls f with each primary and a key suffix that maps to it. It stops at the
// first error.
func (c *Client) forEachPrimary(ctx context.Context, f func(n *node, tag string) error) error {
	if err := c.enter(ctx); err != nil {
		return err
	}
	defer c.leave()
	for n, tags := range c.router.tags() {
		if err := f(n, tags[0]); err != nil {
			return err
		}
	}
	return nil
}

// NodeFor returns the name of the primary to which the client would send key. On a cluster
// that is the node's announced address.
func (c *Client) NodeFor(key string) string { return c.router.route(key).name }

// Fill opens every connection to every primary, so that none is opened during a measurement.
func (c *Client) Fill(ctx context.Context) error {
	for n := range c.router.tags() {
		if err := c.fill(ctx, n); err != nil {
			return classify(fmt.Errorf("opening %d connections to %s: %w", c.PoolSize(), n.name, err))
		}
	}
	return nil
}

func (c *Client) fill(ctx context.Context, n *node) error {
	return pool.Fill(ctx, c.PoolSize(), func(ctx context.Context) (func(), error) {
		if err := c.enter(ctx); err != nil {
			return nil, err
		}
		conn := n.Conn()
		put := func() {
			_ = conn.Close() // returns it to go-redis's pool
			c.leave()
		}
		if err := ping(ctx, conn); err != nil {
			put()
			return nil, err
		}
		return put, nil
	})
}

// Close closes every connection.
func (c *Client) Close() error { return c.router.close() }

// PoolWait returns the total time that callers have waited for a connection.
func (c *Client) PoolWait() time.Duration { return c.gate.Waited() }

// RoundTrips returns how many commands and pipelines the client has sent.
func (c *Client) RoundTrips() int64 { return c.roundTrips.Load() }

// PoolSize returns the number of connections.
func (c *Client) PoolSize() int { return c.gate.Size() }

// enter waits until a connection is free, unless ctx is done. Between enter and
// leave, a caller may use one connection. go-redis's own pool has the same
// size, so it never makes callers wait.
func (c *Client) enter(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return context.Cause(ctx)
	}
	return c.gate.Acquire(ctx)
}

func (c *Client) leave() { c.gate.Release() }

// newOwner returns a value that is unique among all clients. The lock's key
// contains it, and only its owner deletes the key.
func (c *Client) newOwner() string {
	buffer := make([]byte, 0, 40)
	buffer = append(buffer, c.ownerPrefix...)
	return string(strconv.AppendUint(buffer, c.owners.Add(1), 36))
}
