// Package etcd implements locks on etcd. As in concurrency.Mutex, each attempt creates a
// leased key under the lock's prefix, and the oldest key holds the lock.
//
// Mutex names its key after the lease alone, so it does not exclude callers that share a
// session. This package adds an attempt number to the key.
package etcd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"

	"lockcost/env"
	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Client is a client of an etcd cluster. Its lockers share a lease and one
// connection to each member.
type Client struct {
	*session.Client
	etcd    *clientv3.Client
	name    string // the members, for messages
	user    string
	prefix  string
	ttl     int64           // seconds
	closing context.Context // ends the library's goroutines
	cancel  context.CancelFunc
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
	c := &Client{
		name: strings.Join(access.Addrs, ", "), user: access.Username, prefix: o.Prefix,
		ttl: int64((cmp.Or(o.TTL, session.DefaultTTL) + time.Second - 1) / time.Second),
	}
	c.closing, c.cancel = context.WithCancel(context.Background())
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	err := c.connect(ctx, access)
	var first session.Session
	if err == nil {
		first, err = c.openSession(ctx)
	}
	if err != nil {
		c.cancel()
		if c.etcd != nil {
			c.etcd.Close()
		}
		return nil, fmt.Errorf("cannot use etcd at %s: %w%s", c.name, err, unreachable(access.Addrs))
	}
	c.Client = session.New(first, session.Service{
		Name: "etcd at " + c.name,
		Open: func(ctx context.Context) (session.Session, error) {
			// Time out early, so that a retry can avoid a paused member.
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return c.openSession(ctx)
		},
		Undo: c.undo, Batch: undoBatch,
		MayHaveWritten: mayHaveWritten, Classify: classify, SessionGone: leaseGone,
	})
	return c, nil
}

// unreachable describes the endpoints that cannot be dialed, because the library only
// reports a timeout.
func unreachable(endpoints []string) string {
	reasons := make([]string, len(endpoints))
	var wg sync.WaitGroup
	for i, endpoint := range endpoints {
		wg.Go(func() {
			conn, err := net.DialTimeout("tcp", endpoint, probeTimeout)
			if err != nil {
				reasons[i] = "; " + err.Error()
				return
			}
			conn.Close()
		})
	}
	wg.Wait()
	return strings.Join(reasons, "")
}

const probeTimeout = 500 * time.Millisecond

// connect creates the library's client. It connects only to authenticate. The scheme
// of each endpoint tells the library whether to use TLS.
func (c *Client) connect(ctx context.Context, access env.Access) error {
	scheme := "http://"
	if access.TLS != nil {
		scheme = "https://"
	}
	endpoints := make([]string, len(access.Addrs))
	for i, endpoint := range access.Addrs {
		endpoints[i] = scheme + endpoint
	}
	var err error
	done := make(chan struct{})
	go func() { // clientv3.New takes no deadline for authentication
		defer close(done)
		c.etcd, err = clientv3.New(clientv3.Config{
			Endpoints:            endpoints,
			Username:             access.Username,
			Password:             access.Password,
			TLS:                  access.TLS,
			DialTimeout:          session.DialTimeout,
			DialKeepAliveTime:    pingInterval,
			DialKeepAliveTimeout: pingTimeout,
			PermitWithoutStream:  true,
			Context:              c.closing,
			Logger:               zap.NewNop(),
			DialOptions: []grpc.DialOption{grpc.WithConnectParams(grpc.ConnectParams{
				Backoff: reconnectBackoff, MinConnectTimeout: session.DialTimeout,
			})},
		})
	}()
	select {
	case <-done:
	case <-ctx.Done():
		c.cancel() // aborts authentication
		<-done
	}
	if err != nil {
		return classify(err)
	}
	return nil
}

// Close revokes the lease, which releases all locks, and closes the connections. If etcd
// does not respond within session.ResolveTimeout, the lease is left to expire.
func (c *Client) Close() error {
	last, alive := c.Stop()
	defer c.cancel()
	var revokeErr error
	if alive {
		ctx, cancel := context.WithTimeout(context.Background(), session.ResolveTimeout)
		defer cancel()
		if _, err := c.etcd.Revoke(ctx, last.(*lease).id); err != nil && !leaseGone(err) {
			revokeErr = fmt.Errorf("revoking the lease on etcd at %s (it will expire): %w", c.name, classify(err))
		}
	}
	// The library returns context.Canceled from a normal Close.
	if err := c.etcd.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return errors.Join(revokeErr, fmt.Errorf("closing connections to etcd at %s: %w", c.name, err))
	}
	return revokeErr
}
