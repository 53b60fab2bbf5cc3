package assembly

import (
	"context"
	"errors"
	"fmt"
	"time"

	"lockcost/env"

	"golang.org/x/sync/errgroup"
)

const (
	// masterName is the Sentinels' name for the primary.
	masterName = "mymaster"
	// startAttempts limits retries after ErrPortInUse.
	startAttempts = 5

	defaultDownAfter       = 5 * time.Second
	defaultFailoverTimeout = time.Minute
	// delayedFailoverTimeout outlasts any run, and networkFailoverTimeout any failover trial.
	// Once the timeout expires, Sentinel reconfigures replicas to bypass their proxies.
	delayedFailoverTimeout = 24 * time.Hour
	networkFailoverTimeout = 10 * time.Minute
)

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
	if err := b.startNetwork(ctx); err != nil {
		return nil, err
	}
	ctx, b.fail = context.WithCancelCause(ctx)
	b.done = ctx.Done()
	defer b.fail(nil)
	g, gctx := errgroup.WithContext(ctx)
	for _, c := range b.ensembles {
		g.Go(func() error { return b.startService(gctx, c) })
	}
	g.Go(func() error { return b.startRedis(gctx) })
	g.Go(func() error { return b.launchAll(gctx, b.redlockNodes, b.redisConfig) })
	g.Go(func() error { return b.startLedger(gctx) })
	if err := g.Wait(); err != nil {
		return nil, err
	}
	return b.describe(), nil
}

// launch starts a server and waits until it is ready.
func (b *builder) launch(ctx context.Context, srv *server, config string) error {
	srv.config = config
	if err := b.run(ctx, srv); err != nil {
		return err
	}
	return srv.await(ctx, srv.ready)
}

// launchAll launches servers concurrently.
func (b *builder) launchAll(ctx context.Context, servers []*server, config func(*server) string) error {
	return forEach(ctx, servers, func(ctx context.Context, srv *server) error { return b.launch(ctx, srv, config(srv)) })
}

// run starts a server. If it exits before the stack is ready, startup is aborted.
func (b *builder) run(ctx context.Context, srv *server) error {
	if err := b.start(ctx, srv); err != nil {
		if exited := (*exitError)(nil); errors.As(context.Cause(ctx), &exited) {
			return exited // another server's exit canceled this start
		}
		return err
	}
	go func() {
		select {
		case <-srv.process().Exited:
			b.fail(&exitError{srv.exitErr()})
		case <-b.done:
		}
	}()
	return nil
}

// exitError means that a server exited during startup.
type exitError struct{ error }

func (e *exitError) Unwrap() error { return e.error }

// builder starts the servers of one stack.
type builder struct {
	*stack
	spec env.Spec
	fail context.CancelCauseFunc // aborts startup
	done <-chan struct{}         // closed after startup

	allocErr error // the first error of allocate

	deployment

	ledger        *server // nil without one
	ledgerDSN     string
	ledgerReplica *server // nil without one
	replication   *env.LedgerReplica
	redlockNodes  []*server
	ensembles     []*ensemble
	network       *network // nil without one
}
