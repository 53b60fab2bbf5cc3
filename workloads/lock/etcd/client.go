// Package etcd implements locks on etcd. As in concurrency.Mutex, each attempt creates a
// leased key under the lock's prefix, and the oldest key holds the lock.
//
// Mutex names its key after the lease alone, so it does not exclude callers that share a
// session. This package adds an attempt number to the key.
package etcd

import (
	"context"
	"fmt"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/stats"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Client is a client of an etcd cluster. Its lockers share a lease and one
// connection to each member.
type Client struct {
	*session.Client
	etcd   *clientv3.Client
	name   string // the members, for messages
	prefix string
}

// Keepalive pings detect an unresponsive member. The interval is gRPC's minimum.
const (
	pingInterval = 10 * time.Second
	pingTimeout  = 3 * time.Second
)

// reconnectBackoff replaces gRPC's default, which grows to two minutes and would inflate
// the measured failover time.
var reconnectBackoff = backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2,
	MaxDelay: time.Second}

// Open connects, authenticates and opens a session, within session.DialTimeout. It uses only
// the members in access.
//
// The lease's TTL is rounded up to whole seconds, and etcd enforces a minimum of 1.5 election
// timeouts. 0 means session.DefaultTTL.
func Open(ctx context.Context, access env.Access, o lock.Options) (lock.Client, error) {
	c := &Client{name: strings.Join(access.Addrs, ", "), prefix: o.Prefix}
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	var err error
	if c.etcd, err = connect(ctx, access, grpc.WithStatsHandler(requestCounter(o.CountRequest))); err != nil {
		return nil, fmt.Errorf("cannot use etcd at %s: %w", c.name, classify(err))
	}
	first, err := openSession(ctx, c.etcd, o)
	if err != nil {
		c.etcd.Close()
		return nil, fmt.Errorf("cannot use etcd at %s: %w", c.name, err)
	}
	c.Client = session.New(first, session.Backend{
		Name: "etcd at " + c.name,
		Open: func(ctx context.Context) (session.Session, error) {
			// Time out early, so that a retry can avoid a paused member.
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return openSession(ctx, c.etcd, o)
		},
		MayHaveWritten: mayHaveWritten, Classify: classify, SessionGone: leaseGone,
	})
	return c, nil
}

// connect creates the library's client. It connects only to authenticate. The scheme
// of each endpoint tells the library whether to use TLS.
func connect(ctx context.Context, access env.Access, option grpc.DialOption) (*clientv3.Client, error) {
	scheme := "http://"
	if access.TLS != nil {
		scheme = "https://"
	}
	endpoints := make([]string, len(access.Addrs))
	for i, endpoint := range access.Addrs {
		endpoints[i] = scheme + endpoint
	}
	lifetime, abort := context.WithCancel(context.Background())
	defer context.AfterFunc(ctx, abort)() // clientv3.New takes no deadline for authentication
	return clientv3.New(clientv3.Config{
		Endpoints:            endpoints,
		Username:             access.Username,
		Password:             access.Password,
		TLS:                  access.TLS,
		DialTimeout:          session.DialTimeout,
		DialKeepAliveTime:    pingInterval,
		DialKeepAliveTimeout: pingTimeout,
		PermitWithoutStream:  true,
		Context:              lifetime,
		Logger:               zap.NewNop(),
		DialOptions: []grpc.DialOption{option, grpc.WithConnectParams(grpc.ConnectParams{
			Backoff: reconnectBackoff, MinConnectTimeout: session.DialTimeout,
		})},
	})
}

// Close revokes the lease, which releases all locks, and closes the connections. If etcd
// does not respond within session.ResolveTimeout, the lease is left to expire.
func (c *Client) Close() error {
	defer c.etcd.Close() // it returns context.Canceled even if all went well
	last, alive := c.Stop()
	if !alive {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), session.ResolveTimeout)
	defer cancel()
	if _, err := c.etcd.Revoke(ctx, last.(*lease).id); err != nil && !leaseGone(err) {
		return fmt.Errorf("revoking the lease on etcd at %s (it will expire): %w", c.name, classify(err))
	}
	return nil
}

// Mint writes to a counter key and returns the revision of that write as a fencing token. The key persists until
// RemoveAll. A lost reply leaves a gap in the sequence.
func (c *Client) Mint(ctx context.Context) (uint64, error) {
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	counter := c.prefix + "/counter" // no escaped key begins with a slash
	reply, err := c.etcd.Put(ctx, counter, "")
	if err != nil {
		return 0, fmt.Errorf("writing %s on etcd at %s: %w", counter, c.name, classify(err))
	}
	return uint64(reply.Header.Revision), nil
}

// Check verifies the quorum and the permissions by taking a lock.
func (c *Client) Check(ctx context.Context) error {
	err := lock.Probe(ctx, c, "/check")
	if lock.ClassOf(err) == lock.NoPerm {
		return fmt.Errorf("%w; try etcdctl role grant-permission ROLE readwrite --prefix %s", err, c.prefix)
	}
	return err
}

// RemoveAll deletes every key below the prefix, including locks that are held.
func (c *Client) RemoveAll(ctx context.Context) error {
	if _, err := c.etcd.Delete(ctx, c.prefix, clientv3.WithPrefix()); err != nil {
		return fmt.Errorf("removing keys %s* from etcd at %s: %w", c.prefix, c.name, classify(err))
	}
	return nil
}

// requestCounter is a stats.Handler that counts each message sent, including those on the stream of a watch.
type requestCounter func()

func (count requestCounter) HandleRPC(_ context.Context, s stats.RPCStats) {
	if _, sent := s.(*stats.OutPayload); sent {
		count()
	}
}

func (requestCounter) TagRPC(ctx context.Context, _ *stats.RPCTagInfo) context.Context   { return ctx }
func (requestCounter) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (requestCounter) HandleConn(context.Context, stats.ConnStats)                       {}
