package assembly

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"lockcost/env"

	"golang.org/x/sync/errgroup"
)

// startRedis starts the primary, then its replicas, then the Sentinels, each
// group when the previous one answers. A replica or Sentinel whose first
// connection is refused would try again only after a second. Redis is ready
// when WAIT counts every replica.
func (b *builder) startRedis(ctx context.Context) error {
	if b.primary == nil {
		return nil
	}
	if err := b.launch(ctx, b.primary, b.redisConfig(b.primary)); err != nil {
		return err
	}
	if err := b.startReplicas(ctx); err != nil {
		return err
	}
	if err := b.startSentinels(ctx); err != nil || b.spec.Replicas == 0 {
		return err
	}
	return b.primary.await(ctx, func(ctx context.Context) error {
		return b.primary.checkReplicaAcks(ctx, b.spec.Replicas)
	})
}

func (b *builder) startRedlockNodes(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, srv := range b.redlockNodes {
		g.Go(func() error { return b.launch(gctx, srv, b.redisConfig(srv)) })
	}
	return g.Wait()
}

func (b *builder) startReplicas(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, srv := range b.replicas {
		g.Go(func() error {
			if err := b.launch(gctx, srv, b.redisConfig(srv)); err != nil {
				return err
			}
			return srv.await(gctx, func(ctx context.Context) error {
				return srv.checkReplicating(ctx, b.primaryAddrFor(srv.Name))
			})
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return b.primary.await(ctx, func(ctx context.Context) error {
		return b.primary.checkReplicasOnline(ctx, b.spec.Replicas)
	})
}

// redisConfig returns the configuration of a Redis server. Sentinels make the
// server rewrite this file when its role changes, so that it keeps its last
// role after a crash, as in production.
func (b *builder) redisConfig(srv *server) string {
	// Without this setting the first synchronization would start after 5 s, and
	// WAIT would not count the replica until then.
	text := RedisDirectives(srv.Instance) + "repl-diskless-sync-delay 0\n" + redisDurability(b.spec.Durability)
	switch {
	case slices.Contains(b.redlockNodes, srv):
		return text
	case srv != b.primary:
		return text + "replicaof " + hostSpacePort(b.primaryAddrFor(srv.Name)) + "\n"
	}
	if b.network != nil && len(b.sentinels) > 0 {
		// Announce the address that the Sentinels already know. Otherwise,
		// after a failover, they would see two replicas, and might tell one to
		// follow the other.
		host, port, _ := net.SplitHostPort(b.primaryAddrFor(env.Sentinels))
		text += "replica-announce-ip " + host + "\nreplica-announce-port " + port + "\n"
	}
	return text
}

// RedisDirectives returns the configuration that confines a Redis or Sentinel to loopback
// and its own directory.
func RedisDirectives(srv env.Instance) string {
	_, port, _ := net.SplitHostPort(srv.Addr)
	return fmt.Sprintf("port %s\nbind 127.0.0.1\ndir %q\ndaemonize no\n", port, srv.Dir)
}

// startSentinels starts the Sentinels with the whole topology in their files,
// because discovering each other would take them 10 s.
func (b *builder) startSentinels(ctx context.Context) error {
	ids := make([]string, len(b.sentinels))
	for i := range ids {
		ids[i] = randomHex(20)
	}
	g, gctx := errgroup.WithContext(ctx)
	for i, srv := range b.sentinels {
		g.Go(func() error {
			if err := b.launch(gctx, srv, b.sentinelConfig(i, ids)); err != nil {
				return err
			}
			return srv.await(gctx, func(ctx context.Context) error {
				return srv.checkSentinelView(ctx, b.primaryAddrFor(env.Sentinels), len(b.replicas), len(b.sentinels)-1)
			})
		})
	}
	return g.Wait()
}

// sentinelConfig returns the configuration of Sentinel i. The quorum is a
// majority.
func (b *builder) sentinelConfig(i int, ids []string) string {
	downAfter, failover := b.spec.DownAfter, b.spec.FailoverTimeout
	if downAfter == 0 {
		downAfter = defaultDownAfter
	}
	switch {
	case failover > 0:
	case b.spec.Delays:
		failover = delayedFailoverTimeout
	case b.spec.Network:
		failover = networkFailoverTimeout
	default:
		failover = defaultFailoverTimeout
	}
	var f strings.Builder
	f.WriteString(RedisDirectives(b.sentinels[i].Instance))
	set := func(directive, rest string, args ...any) {
		fmt.Fprintf(&f, "sentinel %s %s\n", directive, fmt.Sprintf(rest, args...))
	}
	set("myid", "%s", ids[i])
	set("monitor", "%s %s %d", masterName, hostSpacePort(b.primaryAddrFor(env.Sentinels)), len(b.sentinels)/2+1)
	set("down-after-milliseconds", "%s %d", masterName, milliseconds(downAfter))
	set("failover-timeout", "%s %d", masterName, milliseconds(failover))
	for _, srv := range b.replicas {
		set("known-replica", "%s %s", masterName, hostSpacePort(srv.Addr))
	}
	for j, srv := range b.sentinels {
		if j != i {
			set("known-sentinel", "%s %s %s", masterName, hostSpacePort(srv.Addr), ids[j])
		}
	}
	return f.String()
}

// milliseconds rounds up: Sentinel refuses 0.
func milliseconds(d time.Duration) int64 {
	return int64((d + time.Millisecond - 1) / time.Millisecond)
}

// hostSpacePort formats an address for configuration files: host, a space, port.
func hostSpacePort(addr string) string {
	host, port, _ := net.SplitHostPort(addr)
	return host + " " + port
}
