package assembly

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/env"

	"golang.org/x/sync/errgroup"
)

// delayer implements env.Delayer. It stops working after a failover, because the
// replication proxies point to the original primary.
type delayer struct {
	primary   *server
	replicas  []*server
	sentinels []*server
	// toPrimary proxies replication, toServers client connections.
	toPrimary, toServers *proxyGroup
}

const setRTTTimeout = 30 * time.Second

var _ env.Delayer = (*delayer)(nil)

func (b *builder) delayer() *delayer {
	d := &delayer{
		primary: b.primary, replicas: b.replicas, sentinels: b.sentinels,
		toPrimary: &proxyGroup{stack: b.stack, name: "replicas", cpus: b.spec.Pin},
		toServers: &proxyGroup{stack: b.stack, name: "clients", cpus: b.spec.Pin},
	}
	for range b.replicas {
		d.toPrimary.add(b.primary)
	}
	for _, srv := range b.lockServers() {
		d.toServers.add(srv)
	}
	return d
}

func (d *delayer) Set(ctx context.Context, replica, client, jitter time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, setRTTTimeout, fmt.Errorf("not ready after %v", setRTTTimeout))
	defer cancel()
	if err := d.set(ctx, replica, client, jitter); err != nil {
		return fmt.Errorf("setting an RTT of %v for replicas and %v for clients: %w", replica, client, err)
	}
	return nil
}

func (d *delayer) set(ctx context.Context, replica, client, jitter time.Duration) error {
	switch {
	case min(replica, client, jitter) < 0:
		return errors.New("negative duration")
	case replica > 0 && len(d.replicas) == 0:
		return errors.New("the stack has no replicas")
	case client > 0 && len(d.toServers.targets) == 0:
		return errors.New("the stack has no lock servers")
	}
	if err := d.checkNoFailover(ctx); err != nil {
		return err
	}
	if err := d.toPrimary.set(ctx, replica, jitter); err != nil {
		return err
	}
	if err := d.toServers.set(ctx, client, jitter); err != nil {
		return err
	}
	if err := d.routeReplicas(ctx); err != nil {
		return err
	}
	return d.awaitSentinels(ctx)
}

func (d *delayer) checkNoFailover(ctx context.Context) error {
	if d.primary == nil {
		return nil
	}
	info, err := d.primary.info(ctx, "replication")
	if err != nil {
		return fmt.Errorf("%s on %s: %w", d.primary.Name, d.primary.Addr, err)
	}
	if upstream := masterOf(info); upstream != "" {
		return fmt.Errorf("%s on %s became a replica of %s in a failover: start a new stack",
			d.primary.Name, d.primary.Addr, upstream)
	}
	return nil
}

// routeReplicas points each replica at its proxy or at the primary, and waits until all of
// them acknowledge writes.
func (d *delayer) routeReplicas(ctx context.Context) error {
	if d.primary == nil {
		return nil
	}
	g, gctx := errgroup.WithContext(ctx)
	for i, srv := range d.replicas {
		g.Go(func() error {
			upstream := d.upstreamAddr(i)
			if err := srv.replicate(gctx, upstream); err != nil {
				return err
			}
			return srv.await(gctx, func(ctx context.Context) error { return srv.checkReplicating(ctx, upstream) })
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return d.primary.await(ctx, func(ctx context.Context) error {
		if err := d.primary.checkReplicaAcks(ctx, len(d.replicas)); err != nil {
			return err
		}
		// For a moment the primary still counts the replicas' old connections.
		return d.primary.checkReplicasOnline(ctx, len(d.replicas))
	})
}

// awaitSentinels waits until every Sentinel considers every server up.
func (d *delayer) awaitSentinels(ctx context.Context) error {
	g, gctx := errgroup.WithContext(ctx)
	for _, srv := range d.sentinels {
		g.Go(func() error {
			return srv.await(gctx, func(ctx context.Context) error {
				return srv.checkSentinelView(ctx, d.primary.Addr, len(d.replicas), len(d.sentinels)-1)
			})
		})
	}
	return g.Wait()
}

// upstreamAddr returns the address at which replica i should reach the primary.
func (d *delayer) upstreamAddr(i int) string {
	if d.toPrimary.rtt == 0 {
		return d.primary.Addr
	}
	return d.toPrimary.process.Addr(i)
}

func (d *delayer) Via() map[string]string {
	if d.toServers.rtt == 0 {
		return nil
	}
	via := make(map[string]string)
	for i, target := range d.toServers.targets {
		via[target] = d.toServers.process.Addr(i)
	}
	return via
}

func (d *delayer) Check(ctx context.Context) error {
	if err := errors.Join(d.toPrimary.checkRunning(), d.toServers.checkRunning()); err != nil {
		return err
	}
	err := checkAll(d.replicas, func(i int, srv *server) error { return srv.checkReplicating(ctx, d.upstreamAddr(i)) })
	if err != nil {
		return err
	}
	if d.primary == nil {
		return nil
	}
	// Check this last: a bypassed proxy can cause this error too.
	if err := d.primary.checkReplicasOnline(ctx, len(d.replicas)); err != nil {
		return fmt.Errorf("%s: %w", d.primary.Name, err)
	}
	return nil
}

func (d *delayer) Watch(ctx context.Context) (func(context.Context) (replica, client env.RTT, err error), error) {
	stopReplica, err := d.toPrimary.watch(ctx)
	if err != nil {
		return nil, err
	}
	stopClient, err := d.toServers.watch(ctx)
	if err != nil {
		_, other := stopReplica(ctx)
		return nil, errors.Join(err, other)
	}
	return func(ctx context.Context) (env.RTT, env.RTT, error) {
		replica, err := stopReplica(ctx)
		client, other := stopClient(ctx)
		return replica, client, errors.Join(err, other)
	}, nil
}
