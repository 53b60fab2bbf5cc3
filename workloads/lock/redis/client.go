// Package redis implements locks on a standalone Redis, behind Sentinel, or on Redis
// Cluster. Each algorithm has its own file; start with setnx.go.
package redis

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"
)

// Client is a connection pool, or one shared connection, for any number of lockers. It is safe for concurrent use.
type Client struct {
	router   router
	poolSize int
	name     string // the server, for error messages

	readTimeout    time.Duration
	minReplyTime   time.Duration
	resolveTimeout time.Duration

	roundTrips *roundTripCounter

	ownerPrefix string // random, so that owner values differ between clients
	owners      atomic.Uint64
}

// go-redis logs every connection failure to stderr, thousands of lines in a failover. The
// returned errors carry the same information.
func init() { logging.Disable() }

// Open creates a client and checks that the server answers. Connections are
// opened when they are needed, or all at once by Fill.
func Open(ctx context.Context, config Config) (*Client, error) {
	c, err := New(config)
	if err != nil {
		return nil, err
	}
	if err := c.connect(ctx); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// New creates a client without contacting the server, which may be down.
func New(config Config) (*Client, error) {
	config.PoolSize = cmp.Or(config.PoolSize, defaultPoolSize)
	config.ReadTimeout = cmp.Or(config.ReadTimeout, defaultReadTimeout)
	config.dialTimeout = cmp.Or(config.dialTimeout, defaultDialTimeout)
	config.roundTrips = new(roundTripCounter)
	c := &Client{
		roundTrips:     config.roundTrips,
		poolSize:       config.PoolSize,
		name:           config.Primary,
		readTimeout:    config.ReadTimeout,
		resolveTimeout: cmp.Or(config.ResolveTimeout, defaultResolveTimeout),
		ownerPrefix:    rand.Text()[:16] + "-",
	}
	if config.Shared {
		c.poolSize = 0
	} else {
		c.minReplyTime = config.MinReplyTime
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

// connect discovers the primaries and checks that each one accepts the credentials.
func (c *Client) connect(ctx context.Context) error {
	err := c.router.refresh(ctx)
	if err == nil {
		err = c.forEachPrimary(ctx, func(n *node, _ string) error { return ping(ctx, n.link(false)) })
	}
	if err != nil {
		return classify(fmt.Errorf("cannot use redis at %s: %w", c.name, err))
	}
	return nil
}

// ping sends PING. NOPERM counts as success, because it proves that the login worked.
func ping(ctx context.Context, l link) error {
	cmd := redis.NewCmd(ctx, "ping")
	if l.roundTrip(ctx, cmd); !redis.IsPermissionError(cmd.Err()) {
		return cmd.Err()
	}
	return nil
}

// forEachPrimary calls f with each primary and a key suffix that maps to it. It stops at the
// first error.
func (c *Client) forEachPrimary(ctx context.Context, f func(n *node, tag string) error) error {
	for n, tags := range c.router.tags() {
		if err := n.enter(ctx); err != nil {
			return err
		}
		err := f(n, tags[0])
		if n.leave(); err != nil {
			return err
		}
	}
	return nil
}

// maxRedirects ends the loop between nodes that disagree about a slot's owner.
const maxRedirects = 5

// do sends a command to the primary that owns key, following redirections. If wait is not nil, it is sent after
// each attempt, on the same connection. The error is the command's, or else that of wait.
func (c *Client) do(ctx context.Context, key string, wait *waitCommand, args ...any) (*redis.Cmd, error) {
	ctx, cancel := c.replyContext(ctx)
	defer cancel()
	to := target{node: c.router.route(key)}
	for redirects := 0; ; redirects++ {
		cmd := redis.NewCmd(ctx, args...)
		err := to.send(ctx, cmd, wait)
		if cmd.Err() == nil || errors.Is(cmd.Err(), redis.Nil) || redirects == maxRedirects {
			return cmd, err
		}
		var ok bool
		if to, ok = c.router.redirect(key, to.node, cmd.Err()); !ok {
			return cmd, err
		}
	}
}

// replyContext returns a context that lasts for at least Config.MinReplyTime.
func (c *Client) replyContext(ctx context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok && c.minReplyTime > 0 && time.Until(deadline) < c.minReplyTime {
		return context.WithTimeout(context.WithoutCancel(ctx), c.minReplyTime)
	}
	return ctx, func() {}
}

// NodeFor returns the name of the primary to which the client would send key. On a cluster
// that is the node's announced address.
func (c *Client) NodeFor(key string) string { return c.router.route(key).name }

// Close closes every connection.
func (c *Client) Close() error { return c.router.close() }

// PoolWait returns the total time that callers have waited for a connection.
func (c *Client) PoolWait() (total time.Duration) {
	for _, n := range c.router.nodes() {
		total += n.gate.Waited()
	}
	return total
}

// RoundTrips returns how many commands and pipelines the client has sent.
func (c *Client) RoundTrips() int64 { return c.roundTrips.Load() }

// PoolSize returns the number of connections to each primary, or 0 if all callers share one.
func (c *Client) PoolSize() int { return c.poolSize }

// enter waits for a connection to the primary that owns key, unless ctx is done. The caller must leave that node.
func (c *Client) enter(ctx context.Context, key string) (*node, error) {
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	n := c.router.route(key)
	return n, n.enter(ctx)
}

// newOwner returns a value that is unique among all clients. It is stored as the value of the lock's key, so that
// a release can check who owns the lock.
func (c *Client) newOwner() string {
	buffer := make([]byte, 0, 40)
	buffer = append(buffer, c.ownerPrefix...)
	return string(strconv.AppendUint(buffer, c.owners.Add(1), 36))
}
