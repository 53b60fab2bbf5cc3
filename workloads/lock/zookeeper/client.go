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

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Config configures a Client.
type Config struct {
	Servers []string // host:port, resolved on every dial
	Root    string   // parent of all znodes
	// SessionTimeout is the requested timeout. By default, servers clamp it to between 2 and
	// 20 ticks. 0 means session.DefaultTTL.
	SessionTimeout time.Duration
}

// Client has one session with a ZooKeeper ensemble, over one connection to one
// of its servers. It opens another session when this one ends.
type Client struct {
	*session.Client
	config Config // with its defaults filled in
	name   string // the servers, for messages
	seed   string // random; the first part of each attempt's GUID
}

var _ lock.Client = (*Client)(nil)

var openACL = zk.WorldACL(zk.PermAll)

// Open opens a session. It takes at most session.DialTimeout.
func Open(ctx context.Context, config Config) (*Client, error) {
	switch {
	case len(config.Servers) == 0:
		return nil, errors.New("ZooKeeper client: no servers")
	case !strings.HasPrefix(config.Root, "/") || strings.HasSuffix(config.Root, "/"):
		return nil, fmt.Errorf("ZooKeeper client: invalid root %q, want a path such as /lockcost", config.Root)
	}
	config.SessionTimeout = cmp.Or(config.SessionTimeout, session.DefaultTTL)
	c := &Client{config: config, name: strings.Join(config.Servers, ", "), seed: rand.Text()[:24]}
	first, err := c.openSession(ctx)
	if err != nil {
		return nil, err
	}
	c.Client = session.New(first, session.Service{
		Name: "ZooKeeper at " + c.name, Open: c.openSession, Undo: c.undo, Batch: undoBatch,
		MayHaveWritten: mayHaveWritten, Classify: classify,
		SessionGone: func(err error) bool { return errors.Is(err, zk.ErrSessionExpired) },
	})
	return c, nil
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
