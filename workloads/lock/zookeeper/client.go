// Package zookeeper takes locks in ZooKeeper in the same way as Curator's
// InterProcessMutex. Each attempt creates an ephemeral sequential node below
// the lock's own node. The one with the lowest number holds the lock.
//
// We do not use the library's own Lock, because it accepts no context, and
// leaves its node behind if a later step fails.
package zookeeper

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/go-zookeeper/zk"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Client has one session with a ZooKeeper ensemble, over one connection to one
// of its servers. It opens another session when this one ends.
type Client struct {
	*session.Client
	servers []string // host:port, resolved on every dial
	name    string   // the servers, for messages
	root    string
	count   func() // called for each request
	timeout time.Duration
}

// root returns the parent znode for a key prefix.
func root(prefix string) string { return "/" + strings.TrimSuffix(prefix, ":") }

// Open opens a session within session.DialTimeout. By default, servers clamp its TTL to between
// 2 and 20 ticks. 0 means session.DefaultTTL.
func Open(ctx context.Context, access env.Access, o lock.Options) (lock.Client, error) {
	if len(access.Addrs) == 0 {
		return nil, errors.New("ZooKeeper client: no servers")
	}
	c := &Client{
		servers: access.Addrs, name: strings.Join(access.Addrs, ", "), root: root(o.Prefix),
		timeout: cmp.Or(o.TTL, session.DefaultTTL), count: o.CountRequest,
	}
	first, err := c.openSession(ctx)
	if err != nil {
		return nil, err
	}
	c.Client = session.New(first, session.Backend{
		Name: "ZooKeeper at " + c.name, Open: c.openSession,
		MayHaveWritten: mayHaveWritten, Classify: classify,
		SessionGone: func(err error) bool { return errors.Is(err, zk.ErrSessionExpired) },
	})
	return c, nil
}

// openSession opens a session. It takes at most session.DialTimeout.
func (c *Client) openSession(ctx context.Context) (session.Session, error) {
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	s := &connection{
		// Until the session exists, nothing can expire.
		Lifetime:  session.NewLifetime(time.Now(), session.DialTimeout+c.timeout),
		root:      c.root,
		count:     c.count,
		seed:      rand.Text()[:24],
		closed:    make(chan struct{}),
		connected: make(chan struct{}),
	}
	servers := newHostProvider(s, c.servers, c.timeout)
	conn, _, err := zk.Connect(c.servers, c.timeout,
		zk.WithLogger(nopLogger{}), zk.WithLogInfo(false),
		zk.WithHostProvider(servers), zk.WithDialer(servers.dial), zk.WithEventCallback(s.handleEvent))
	if err != nil {
		return nil, fmt.Errorf("ZooKeeper at %s: %w", c.name, err)
	}
	s.conn = conn
	go s.closeOnExpiry()
	if err := s.awaitConnected(ctx); err != nil {
		s.Expire(lock.ErrClosed)
		return nil, fmt.Errorf("cannot use ZooKeeper at %s: %w", c.name, classify(err))
	}
	go s.keepAlive(c.timeout / 6)
	return s, nil
}

// Close ends the session with all its locks, and closes the connection. It
// takes at most the ResolveTimeout. If no server answers, the session stays
// until its timeout.
func (c *Client) Close() error {
	last, alive := c.Stop()
	if !alive {
		return nil
	}
	select {
	case <-last.(*connection).closed:
		return nil
	case <-time.After(session.ResolveTimeout):
		return fmt.Errorf("closing the session with ZooKeeper at %s: timed out after %v (it will expire)",
			c.name, session.ResolveTimeout)
	}
}
