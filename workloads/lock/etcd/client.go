// Package etcd takes locks in etcd. Each attempt creates a key with the
// client's lease below the lock's own key. The oldest of these keys holds the
// lock, as in etcd's concurrency.Mutex.
//
// Mutex names its key only by the lease. If two callers use the same session,
// they share a key, and both believe that they hold the lock. We add a number
// for each attempt, so that callers of one session exclude each other too.
package etcd

import (
	"cmp"
	"context"
	"crypto/tls"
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

	"lockcost/workloads/lock"
	"lockcost/workloads/lock/internal/session"
)

// Config says which etcd to use, and how.
type Config struct {
	Endpoints          []string // host:port of each member; the client does not look for others
	Username, Password string   // both "" for none
	TLS                *tls.Config
	Prefix             string // of every key
	// TTL is the length of the lease: how long locks survive when the cluster
	// no longer hears from the client. It is rounded up to whole seconds. The
	// cluster's minimum is one and a half election timeouts. 0 means
	// session.DefaultTTL.
	TTL time.Duration
}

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

// The library sends pings to notice a member that is silent but not gone. gRPC
// does not allow shorter intervals.
const (
	pingInterval = 10 * time.Second
	pingTimeout  = 3 * time.Second
)

// reconnectBackoff sets gRPC's pauses between two attempts to connect to a member.
// The default pauses grow to two minutes. We would notice a restarted member
// that much later, and count the time as part of the failover.
var reconnectBackoff = backoff.Config{BaseDelay: 20 * time.Millisecond, Multiplier: 1.6, Jitter: 0.2, MaxDelay: time.Second}

// Open connects, logs in if there is a user, and opens a session. All of it
// takes at most session.DialTimeout.
func Open(ctx context.Context, config Config) (*Client, error) {
	switch {
	case len(config.Endpoints) == 0:
		return nil, errors.New("etcd client: no endpoints")
	case config.TTL < 0:
		return nil, errors.New("etcd client: a TTL below 0")
	}
	c := &Client{
		name: strings.Join(config.Endpoints, ", "), user: config.Username, prefix: config.Prefix,
		ttl: int64((cmp.Or(config.TTL, session.DefaultTTL) + time.Second - 1) / time.Second),
	}
	c.closing, c.cancel = context.WithCancel(context.Background())
	ctx, cancel := context.WithTimeout(ctx, session.DialTimeout)
	defer cancel()
	err := c.connect(ctx, config)
	var first session.Session
	if err == nil {
		first, err = c.openSession(ctx)
	}
	if err != nil {
		c.cancel()
		if c.etcd != nil {
			c.etcd.Close()
		}
		return nil, fmt.Errorf("cannot use etcd at %s: %w%s", c.name, err, unreachable(config.Endpoints))
	}
	c.Client = session.New(first, session.Service{
		Name: "etcd at " + c.name,
		Open: func(ctx context.Context) (session.Session, error) {
			// If this reaches a stopped member, the next try can use another.
			ctx, cancel := context.WithTimeout(ctx, time.Second)
			defer cancel()
			return c.openSession(ctx)
		},
		Undo: c.undo, Batch: undoBatch,
		MayHaveWritten: mayHaveWritten, Classify: classify, SessionGone: leaseGone,
	})
	return c, nil
}

// unreachable says which endpoints refuse a connection, and why. The library
// reports only that the time is over. It is "" if all accept.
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

// connect creates the library's client. It connects only to log in. The scheme
// of each endpoint tells the library whether to use TLS.
func (c *Client) connect(ctx context.Context, config Config) error {
	scheme := "http://"
	if config.TLS != nil {
		scheme = "https://"
	}
	endpoints := make([]string, len(config.Endpoints))
	for i, endpoint := range config.Endpoints {
		endpoints[i] = scheme + endpoint
	}
	var err error
	done := make(chan struct{})
	go func() { // logging in does not accept our context
		defer close(done)
		c.etcd, err = clientv3.New(clientv3.Config{
			Endpoints:            endpoints,
			Username:             config.Username,
			Password:             config.Password,
			TLS:                  config.TLS,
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
		c.cancel() // ends the login
		<-done
	}
	if err != nil {
		return classify(err)
	}
	return nil
}

// Close ends the session with all its locks, and closes the connections. It
// takes at most the ResolveTimeout. If the cluster does not answer, the lease
// stays until its TTL is over.
func (c *Client) Close() error {
	last, alive := c.Stop()
	defer c.cancel()
	var revokeErr error
	if alive {
		ctx, cancel := context.WithTimeout(context.Background(), session.ResolveTimeout)
		defer cancel()
		if _, err := c.etcd.Revoke(ctx, last.(*lease).id); err != nil && !leaseGone(err) {
			revokeErr = fmt.Errorf("giving up the lease on etcd at %s, which stays until its TTL: %w", c.name, classify(err))
		}
	}
	// The library reports the end of its own context, but that may be our
	// doing.
	if err := c.etcd.Close(); err != nil && !errors.Is(err, context.Canceled) {
		return errors.Join(revokeErr, fmt.Errorf("closing connections to etcd at %s: %w", c.name, err))
	}
	return revokeErr
}

var _ lock.Client = (*Client)(nil)
