package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"lockcost/env"
)

// delayer implements env.Delayer. It stops working after a failover, because the
// replication proxies point to the original primary.
type delayer struct {
	deployment
	// toPrimary proxies replication, toServers client connections.
	toPrimary, toServers *proxyGroup
}

const setRTTTimeout = 30 * time.Second

var _ env.Delayer = (*delayer)(nil)

func (b *builder) delayer() *delayer {
	d := &delayer{
		deployment: b.deployment,
		toPrimary:  &proxyGroup{stack: b.stack, name: "replicas", cpus: b.spec.Pin},
		toServers:  &proxyGroup{stack: b.stack, name: "clients", cpus: b.spec.Pin},
	}
	for _, srv := range b.primaries {
		d.toPrimary.add(srv)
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
	if len(d.replicas) == 0 {
		return nil
	}
	return d.routeReplicas(ctx)
}

func (d *delayer) checkNoFailover(ctx context.Context) error {
	return checkAll(d.primaries, func(srv *server) error {
		info, err := srv.info(ctx, "replication")
		if upstream := masterOf(info); upstream != "" {
			return fmt.Errorf("became a replica of %s in a failover: start a new stack", upstream)
		}
		return err
	})
}

// routeReplicas points each replica at its proxy or at its primary, and waits until all of
// them acknowledge writes.
func (d *delayer) routeReplicas(ctx context.Context) (err error) {
	if d.cluster {
		err = d.announce(ctx, d.replicationAddr)
	} else {
		err = forEach(ctx, d.replicas, func(ctx context.Context, srv *server) error {
			return srv.replicate(ctx, d.replicationAddr(srv.primary))
		})
	}
	if err != nil {
		return err
	}
	if err := awaitAll(ctx, d.replicas, d.checkReplica); err != nil {
		return err
	}
	if err := d.awaitReplication(ctx); err != nil {
		return err
	}
	return d.awaitSentinels(ctx, d.primaries[0].Addr)
}

// replicationAddr returns the address at which replicas should reach a server.
func (d *delayer) replicationAddr(srv *server) string {
	if i := slices.Index(d.primaries, srv); i >= 0 && d.toPrimary.rtt > 0 {
		return d.toPrimary.process.Addr(i)
	}
	return srv.Addr
}

// checkReplica checks that a replica is connected to its primary at the right address.
func (d *delayer) checkReplica(ctx context.Context, srv *server) error {
	info, err := srv.checkUpstream(ctx, d.replicationAddr(srv.primary))
	if s := info["master_link_status"]; err == nil && s != "up" {
		return fmt.Errorf("master_link_status is %q, want up", s)
	}
	return err
}

func (d *delayer) NATMap() map[string]string {
	natMap := make(map[string]string)
	if d.toServers.rtt > 0 {
		for i, target := range d.toServers.targets {
			natMap[target] = d.toServers.process.Addr(i)
		}
	}
	if d.cluster && d.toPrimary.rtt > 0 {
		// The primaries announce their replication proxies, which clients must not use.
		for _, srv := range d.primaries {
			natMap[d.replicationAddr(srv)] = cmp.Or(natMap[srv.Addr], srv.Addr)
		}
	}
	if len(natMap) == 0 {
		return nil
	}
	return natMap
}

func (d *delayer) Check(ctx context.Context) error {
	if err := errors.Join(d.toPrimary.checkRunning(), d.toServers.checkRunning()); err != nil {
		return err
	}
	if err := checkAll(d.replicas, func(srv *server) error { return d.checkReplica(ctx, srv) }); err != nil {
		return err
	}
	// Check this last: a bypassed proxy can cause this error too.
	return checkAll(d.primaries, func(srv *server) error { return srv.checkReplicasOnline(ctx, d.replicasPerPrimary()) })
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
