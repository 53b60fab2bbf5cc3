package assembly

import (
	"context"
	"errors"
	"fmt"

	"lockcost/env"

	"golang.org/x/sync/errgroup"
)

// startAttempts limits retries after ErrPortInUse.
const startAttempts = 5

// Start starts the servers of spec, which must be valid, and waits until they are
// ready or ctx is done. On failure it cleans up, and the error names the server that was
// not ready and includes the tail of its log.
//
// newHost is called with the stack's own directory, which is created in parent.
func Start(ctx context.Context, spec env.Spec, parent string, newHost func(dir string) Host) (*env.Stack, error) {
	for attempt := 1; ; attempt++ {
		s, err := start(ctx, spec, parent, newHost)
		if err == nil {
			return s, nil
		}
		if !errors.Is(err, ErrPortInUse) || attempt == startAttempts {
			return nil, fmt.Errorf("starting a stack: %w", err)
		}
	}
}

func start(ctx context.Context, spec env.Spec, parent string, newHost func(string) Host) (_ *env.Stack, err error) {
	dir, err := NewDir(parent)
	if err != nil {
		return nil, err
	}
	b := builder{stack: &stack{dir: dir, host: newHost(dir.Path)}, spec: spec}
	defer func() {
		if err != nil {
			err = errors.Join(err, b.stack.Close())
		}
	}()
	if err := b.allocateAll(); err != nil {
		return nil, err
	}
	for _, srv := range b.servers {
		if srv.service != nil && srv.service.Isolate != nil {
			srv.service.Isolate()
		}
	}
	if err := b.startNetwork(ctx); err != nil {
		return nil, err
	}
	if err := b.startLedgerLink(ctx); err != nil {
		return nil, err
	}
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	b.watch = func(srv *server) { srv.onExit(ctx, fail) }
	g, gctx := errgroup.WithContext(ctx)
	for _, c := range b.ensembles {
		g.Go(func() error { return b.startService(gctx, c) })
	}
	if b.cluster {
		g.Go(func() error { return b.startCluster(gctx) })
	} else if !spec.NoRedis {
		g.Go(func() error { return b.startRedis(gctx) })
	}
	g.Go(func() error { return b.launchAll(gctx, b.redlockNodes, b.redisConfig) })
	g.Go(func() error { return b.startLedger(gctx) })
	if err := g.Wait(); err != nil {
		if cause := context.Cause(ctx); isExit(cause) {
			return nil, cause // the original failure, not the error of a server whose start was canceled
		}
		return nil, err
	}
	if b.ledgerLink != nil {
		if err := b.ledgerLink.set(ctx, spec.LedgerReplicaRTT); err != nil {
			return nil, err
		}
	}
	return b.describe(), nil
}

// startService starts the members of an ensemble concurrently, because none is ready
// without a quorum.
func (b *builder) startService(ctx context.Context, c *ensemble) error {
	for _, srv := range c.servers {
		if len(srv.Peers) > 0 {
			b.advertisePeer(srv)
		}
		if c.PeerRoutes && b.network != nil {
			srv.Via = b.network.via(srv, c.servers)
		}
		c.Servers = append(c.Servers, srv.Instance)
	}
	return b.launchAll(ctx, c.servers, func(srv *server) string { return c.Config(srv.Instance, c.Ensemble) })
}

// describe returns the public view of the stack.
func (b *builder) describe() *env.Stack {
	d := &env.Stack{
		Owned:         true,
		Budgets:       map[env.Kind]env.Budget{env.KindLedger: ledgerBudget()},
		Ledger:        b.ledgerDSN,
		LedgerReplica: b.replication,
		Faults:        b.stack,
		Close:         b.stack.Close,
		Redis:         b.redis(),

		RedlockNodes: addrs(b.redlockNodes),
		Services:     map[string]env.Access{},
		Durability:   b.spec.Durability,
	}
	for _, c := range b.ensembles {
		a := env.Access{Addrs: addrs(c.servers)}
		if c.User != "" {
			a.Username, a.Password = c.User, c.Secret
		}
		d.Services[c.Name] = a
	}
	for _, srv := range b.servers {
		d.Nodes = append(d.Nodes, srv.node())
	}
	if b.spec.Delays {
		d.Delayer = b.delayer()
	}
	if b.network != nil {
		d.Network = &network{b.network, b}
	}
	return d
}
