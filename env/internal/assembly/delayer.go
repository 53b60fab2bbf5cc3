package assembly

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/env"
	"lockcost/env/proxy"
)

// delayer implements env.Delayer. Unlike the proxies of the type network, its proxies carry traffic only while
// they add an RTT, so that a measurement on loopback does not pay their overhead.
//
// It stops working after a failover, because the replication proxies point to the original primary.
type delayer struct {
	deployment
	replication, clients delayedLink
	nagle                bool
}

// delayedLink is a router that adds an RTT. All clients share its routes, so their From is "".
type delayedLink struct {
	*router
	proxy.Calibration // zero while the link adds no RTT
}

const setRTTTimeout = 30 * time.Second

var _ env.Delayer = (*delayer)(nil)

func (b *builder) delayer() *delayer {
	d := &delayer{deployment: b.deployment}
	d.replication.router, d.clients.router = b.newRouter("replicas", b.spec.Pin), b.newRouter("clients", b.spec.Pin)
	d.replication.options.QuickACK = true // the move to the proxy is a partial resynchronization
	for _, srv := range b.primaries {
		d.replication.add("", srv)
	}
	for _, srv := range b.lockServers() {
		d.clients.add("", srv)
	}
	return d
}

// set calibrates the proxies to add rtt. If rtt is 0 or there is an error, the link is marked as unused, and
// traffic should bypass its proxies.
func (h *delayedLink) set(ctx context.Context, rtt time.Duration) error {
	h.Calibration = proxy.Calibration{}
	if rtt == 0 {
		return nil
	}
	if err := h.start(ctx); err != nil {
		return err
	}
	c, err := h.Calibrate(ctx, rtt)
	if err != nil {
		return fmt.Errorf("for %s: %w", h.name, err)
	}
	h.Calibration = c
	return nil
}

// inUse calls fn for each link that adds an RTT.
func (d *delayer) inUse(fn func(*delayedLink) error) (err error) {
	for _, h := range []*delayedLink{&d.replication, &d.clients} {
		if h.RTT > 0 {
			err = errors.Join(err, fn(h))
		}
	}
	return err
}

func (d *delayer) Set(ctx context.Context, replica, client time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, setRTTTimeout, fmt.Errorf("not ready after %v", setRTTTimeout))
	defer cancel()
	if err := d.set(ctx, replica, client); err != nil {
		return fmt.Errorf("setting an RTT of %v for replicas and %v for clients: %w", replica, client, err)
	}
	return nil
}

func (d *delayer) set(ctx context.Context, replica, client time.Duration) error {
	switch {
	case min(replica, client) < 0:
		return errors.New("negative duration")
	case replica > 0 && len(d.replicas) == 0:
		return errors.New("the stack has no replicas")
	case client > 0 && len(d.clients.routes) == 0:
		return errors.New("the stack has no lock servers")
	}
	err := checkAll(d.primaries, func(srv *server) error { // fails after a failover
		return srv.checkInfo(ctx, "replication", map[string]string{"role": "master"})
	})
	if err != nil {
		return err
	}
	if err := d.replication.set(ctx, replica); err != nil {
		return err
	}
	if err := d.clients.set(ctx, client); err != nil || len(d.replicas) == 0 {
		return err
	}
	return d.routeReplicas(ctx)
}

func (d *delayer) SetNagle(ctx context.Context, on bool) error {
	switch {
	case !on && !d.nagle:
		return nil
	case on && d.replication.RTT == 0:
		return errors.New("simulating Nagle's algorithm needs an RTT to the replicas")
	}
	for _, target := range d.replication.routes {
		if err := d.replication.SetState(ctx, target, proxy.State{Nagle: on}); err != nil {
			return err
		}
	}
	d.nagle = on
	return nil
}

func (d *delayer) RelayInProcess() {
	if r := d.replication.router; !r.options.InProcess {
		r.Process, r.options.InProcess = nil, true // the stack closes an earlier one
		d.replication.Calibration, d.nagle = proxy.Calibration{}, false
	}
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
	if d.replication.RTT > 0 {
		return cmp.Or(d.replication.Address("", srv.Name), srv.Addr)
	}
	return srv.Addr
}

// checkReplica checks that a replica is connected to its primary at the right address.
func (d *delayer) checkReplica(ctx context.Context, srv *server) error {
	return cmp.Or(srv.checkUpstream(ctx, d.replicationAddr(srv.primary)),
		srv.checkInfo(ctx, "replication", map[string]string{"master_link_status": "up"}))
}

func (d *delayer) NATMap() map[string]string {
	natMap := make(map[string]string)
	if d.clients.RTT > 0 {
		for i, target := range d.clients.options.Targets {
			natMap[target] = d.clients.Addr(i)
		}
	}
	if d.cluster && d.replication.RTT > 0 {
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
	if err := d.inUse((*delayedLink).checkRunning); err != nil {
		return err
	}
	if err := checkAll(d.replicas, func(srv *server) error { return d.checkReplica(ctx, srv) }); err != nil {
		return err
	}
	// Check the number of replicas last. A bypassed proxy can make this check fail too, and the check above
	// explains that better.
	return checkAll(d.primaries, func(srv *server) error { return srv.checkReplicasOnline(ctx, d.replicasPerPrimary()) })
}

func (d *delayer) StartWatch(ctx context.Context) error {
	return d.inUse(func(h *delayedLink) error { return h.StartWatch(ctx) })
}

func (d *delayer) StopWatch(ctx context.Context) (replica, client env.RTT, err error) {
	measured := map[*delayedLink]env.RTT{}
	err = d.inUse(func(h *delayedLink) error {
		rtt, err := h.StopWatch(ctx)
		if err == nil {
			rtt.Requested = h.RTT
			measured[h] = rtt
		}
		return err
	})
	return measured[&d.replication], measured[&d.clients], err
}
